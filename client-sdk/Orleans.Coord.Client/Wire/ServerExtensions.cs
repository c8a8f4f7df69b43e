using System.Globalization;
using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>What a server can do beyond ZooKeeper's protocol (docs/reference/protocol.md).</summary>
[Flags]
internal enum ServerExtensions
{
    None = 0,

    /// <summary>A numbered write runs once, however often it is sent.</summary>
    NumberedWrites = 1,

    /// <summary>A read that sees everything acknowledged before it, in one request.</summary>
    LinearizableReads = 2,

    /// <summary>The server can list the changes since a zxid.</summary>
    ChangeHistory = 4,

    /// <summary>The leader can transfer leadership on request.</summary>
    LeadershipTransfer = 8,

    /// <summary>A request may name the trace that it belongs to.</summary>
    TraceContext = 16,

    /// <summary>An operator can end sessions.</summary>
    SessionEnd = 32,

    /// <summary>The server can tell a contender for a lock who is before it.</summary>
    LockTurns = 64,

    /// <summary>The server can list children in pages.</summary>
    PagedLists = 128,

    /// <summary>A write may claim the reserve of a full tree or disk.</summary>
    Reserve = 256,

    /// <summary>A session may end soon after the client's side has closed its connection.</summary>
    DisconnectGrace = 4096,
}

/// <summary>What a server says about itself.</summary>
/// <param name="Extensions">What it can do.</param>
/// <param name="Namespace">Its namespace; null for a default tree, and for a server that does not say.</param>
internal readonly record struct Discovery(ServerExtensions Extensions, (string Name, long Id)? Namespace);

/// <summary>
/// Finds a server's extensions by reading a znode that ZooKeeper does not have. No write is sent before the answer.
/// </summary>
internal readonly record struct DiscoveryOperation : IOperation<Discovery>
{
    public OpCode Code => OpCode.GetData;

    public string Path => "/zookeeper/coord";

    // Each connection asks for itself, because it may lead to another server.
    public OnLoss OnLoss => OnLoss.Drop;

    public void Write(JuteWriter writer, bool watch) => WatchedPathRequest.Write(writer, Path, watch: false);

    public Discovery Read(ref JuteReader reader)
    {
        string text = Encoding.UTF8.GetString(reader.ReadBuffer());
        reader.ReadStat();
        ServerExtensions found = ServerExtensions.None;
        (string, long)? space = null;
        foreach (string line in text.Split('\n'))
        {
            if (line.Split(' ') is ["namespace", var name, var hex]
                && long.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long id))
            {
                space = (name, id);
            }

            found |= line switch
            {
                "numbered-writes 1" => ServerExtensions.NumberedWrites,
                "linearizable-reads 1" => ServerExtensions.LinearizableReads,
                "change-history 1" => ServerExtensions.ChangeHistory,
                "leadership-transfer 1" => ServerExtensions.LeadershipTransfer,
                "trace-context 1" => ServerExtensions.TraceContext,
                "session-end 1" => ServerExtensions.SessionEnd,
                "lock-turns 1" => ServerExtensions.LockTurns,
                "paged-lists 1" => ServerExtensions.PagedLists,
                "reserve 1" => ServerExtensions.Reserve,
                "disconnect-grace 1" => ServerExtensions.DisconnectGrace,
                _ => ServerExtensions.None,
            };
        }

        return new(found, space);
    }
}
