namespace Orleans.Coord.Chaos.Lab;

/// <summary>The server behind the application's grain storage, on a host of its own.</summary>
internal interface IStoreServer
{
    /// <summary>The number of its host.</summary>
    int Host { get; }

    /// <summary>Its name in the application's arguments.</summary>
    string Kind { get; }

    /// <summary>How the application's provider names it.</summary>
    string ConnectionString { get; }

    /// <summary>The folder with all its data.</summary>
    string Folder { get; }

    /// <summary>Starts it, or lets it go on if it is frozen.</summary>
    void Start();

    /// <summary>Sends a signal to each of its processes.</summary>
    void Signal(string name);

    /// <summary>Ends it as a crash does.</summary>
    void Kill();
}
