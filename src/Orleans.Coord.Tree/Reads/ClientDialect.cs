namespace Orleans.Coord.Tree;

/// <summary>
/// Which extensions a client expects. The handshake does not say so, but each kind of client first reads the znode that
/// announces its extensions. The first such read decides for the connection.
/// </summary>
public enum ClientDialect
{
    /// <summary>It has asked for none.</summary>
    ZooKeeper,

    /// <summary>It has read <c>/keeper/feature_flags</c> or <c>/keeper/api_version</c>, as ClickHouse does.</summary>
    Keeper,

    /// <summary>It has read <c>/zookeeper/coord</c>, as our SDK does.</summary>
    Coord,
}
