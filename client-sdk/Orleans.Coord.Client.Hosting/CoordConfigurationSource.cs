using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Configuration from a subtree of znodes. With the path <c>/config/app</c>, the znode <c>/config/app/Log/Level</c> is
/// the key <c>Log:Level</c>, and its data is the value in UTF-8. A znode without data is only a section. Changes are
/// applied while the application runs.
/// </summary>
public sealed class CoordConfigurationSource : IConfigurationSource
{
    /// <summary>
    /// The servers, and other options of the provider's client. The provider has a session of its own, because the
    /// configuration is needed before the application's services. If these options have no logger factory, the provider
    /// uses the application's log once that exists. For that the application must also have a client
    /// (<c>AddCoordClient</c>).
    /// </summary>
    public required CoordClientOptions Client { get; init; }

    /// <summary>The root of the subtree.</summary>
    public required string Path { get; init; }

    /// <summary>
    /// Where to keep the last content, so that the application can start when no server is available. Null for nowhere.
    /// The file contains the znodes' data, so only the application's user can read it.
    /// </summary>
    public string? CacheFile { get; init; }

    /// <summary>How long to wait for the servers at the start before using the file. Default 5 s.</summary>
    public TimeSpan StartTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether to start with nothing if neither the servers nor the file are available. Default false.
    /// </summary>
    public bool Optional { get; init; }

    /// <summary>
    /// Whether it reads with one of the application's data sources when the host starts. <see cref="Client"/> is then
    /// unused.
    /// </summary>
    internal bool StartsWithHost { get; init; }

    /// <inheritdoc/>
    public IConfigurationProvider Build(IConfigurationBuilder builder) => new CoordConfigurationProvider(this);
}
