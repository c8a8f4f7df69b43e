namespace Orleans.Coord.Client.Hosting;

/// <summary>Where a service's singletons are in the tree. The dashboard reads them without Orleans.</summary>
/// <param name="Root"><c>/orleans/SERVICE/singletons</c>.</param>
internal sealed record SingletonPaths(string Root)
{
    /// <summary>Has a child for each grain type. No state has this name: theirs have an escaped slash.</summary>
    public string Classes => Root + "/classes";

    /// <summary>Has a child for each cluster, whose children are the silos that take singletons.</summary>
    public string Hosts => Root + "/hosts";

    public static SingletonPaths Of(string serviceId) => new($"/orleans/{serviceId}/singletons");

    /// <summary>The znode that names the class's application.</summary>
    public string ClassOf(string type) => $"{Classes}/{ZnodeName.Escaped(type)}";

    /// <summary>The parent of the keys that are added at run time. A class of fixed singletons has none.</summary>
    public string KeysOf(string type) => ClassOf(type) + "/keys";

    public string KeyOf(string type, string key) => $"{KeysOf(type)}/{WorkKeys.NameOf(key)}";

    public string StateOf(string type, string key) => $"{Root}/{Uri.EscapeDataString($"{type}/{key}")}";

    public string LockOf(string type, string key) => StateOf(type, key) + "/lock";
}
