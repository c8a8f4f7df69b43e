using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Recognises the handshakes with which ClickHouse asks a Keeper for another framing. We serve only ZooKeeper's, and
/// ClickHouse does not fall back to it. Its own error does not name the cause, so our log does.
/// </summary>
internal static class KeeperHandshake
{
    private const int WithCompression = 10;
    private const int WithXid64 = 11;
    private const int WithTracing = 12;

    /// <summary>Why a client with this first frame cannot be served; null if it can.</summary>
    public static string? Refuse(ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        int version = reader.ReadInt();
        // With 64-bit xids, a byte after the version says whether the client wants compression as well.
        string? settings = version switch
        {
            WithCompression => "use_compression",
            WithXid64 => reader.ReadBool() ? "use_xid_64 and use_compression" : "use_xid_64",
            WithTracing => reader.ReadBool()
                ? "pass_opentelemetry_tracing_context, use_xid_64 and use_compression"
                : "pass_opentelemetry_tracing_context and use_xid_64",
            _ => null,
        };
        return settings is null ? null
            : $"it asked for version {version} of ClickHouse Keeper's protocol, which this server does not speak. In "
                + $"the section <zookeeper> of ClickHouse's configuration, set {settings} to false";
    }
}
