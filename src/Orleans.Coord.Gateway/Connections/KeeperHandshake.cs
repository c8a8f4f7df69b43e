using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Recognises the handshakes with which ClickHouse asks a Keeper for another framing. We serve only ZooKeeper's.
/// ClickHouse falls back to it only from compression, and its own error does not name the cause, so our log does.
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
        // The later versions say in a byte each whether the client wants the earlier features as well.
        List<string> settings = [];
        if (version == WithTracing)
        {
            settings.Add("pass_opentelemetry_tracing_context");
        }

        if (version == WithXid64 || (version == WithTracing && reader.ReadBool()))
        {
            settings.Add("use_xid_64");
        }

        if (version == WithCompression || (version is WithXid64 or WithTracing && reader.ReadBool()))
        {
            settings.Add("use_compression");
        }

        return settings.Count == 0 ? null
            : $"it asked for version {version} of ClickHouse Keeper's protocol, which this server does not speak. In "
                + $"<zookeeper> of ClickHouse's configuration, set {string.Join(" and ", settings)} to false";
    }
}
