namespace Orleans.Coord.Client.Hosting;

/// <summary>Where singletons are in the tree: the plain ones, or the grains of one Orleans service.</summary>
/// <param name="Root"><c>/coord-singletons</c>, or <c>/orleans/SERVICE/singletons</c>.</param>
internal sealed record SingletonPaths(string Root)
{
    /// <summary>The root of the plain singletons.</summary>
    public const string PlainRoot = "/coord-singletons";

    /// <summary>The name of a class's child whose children are its keys. Only a class with keys has it.</summary>
    public const string Keys = "keys";

    /// <summary>The name of a class's child that has the status of each key that was paused or has failed.</summary>
    public const string Statuses = "status";

    /// <summary>The key of a singleton that has none.</summary>
    public const string OnlyKey = "0";

    public static SingletonPaths Plain { get; } = new(PlainRoot);

    /// <summary>
    /// Whether these are the plain singletons. Applications with different logins share their root, so all that belongs
    /// to a class is below the class's own znode.
    /// </summary>
    public bool IsPlain => Root.EndsWith(PlainRoot, StringComparison.Ordinal);

    /// <summary>Has a child for each class. No grain's state has this name: theirs have an escaped slash.</summary>
    public string Classes => IsPlain ? Root : Root + "/classes";

    /// <summary>Has a child for each cluster, whose children are the hosts that take singletons.</summary>
    public string Hosts => IsPlain ? Root + "/#hosts" : Root + "/hosts";

    public static SingletonPaths Of(string serviceId) => new($"/orleans/{serviceId}/singletons");

    /// <summary>The znode that names the class's application.</summary>
    public string ClassOf(string type) => $"{Classes}/{ZnodeName.Escaped(type)}";

    /// <summary>The parent of the keys that are added at run time. A class of fixed singletons has none.</summary>
    public string KeysOf(string type) => $"{ClassOf(type)}/{Keys}";

    public string KeyOf(string type, string key) => $"{KeysOf(type)}/{WorkKeys.NameOf(key)}";

    public string StatusesOf(string type) => $"{ClassOf(type)}/{Statuses}";

    public string StatusOf(string type, string key) => $"{StatusesOf(type)}/{ZnodeName.Escaped(key)}";

    /// <summary>The parent of a class's states.</summary>
    public string StatesOf(string type) => IsPlain ? ClassOf(type) + "/states" : Root;

    public string StateOf(string type, string key) =>
        $"{StatesOf(type)}/{(IsPlain ? ZnodeName.Escaped(key) : Uri.EscapeDataString($"{type}/{key}"))}";

    public string LockOf(string type, string key) => StateOf(type, key) + "/lock";
}
