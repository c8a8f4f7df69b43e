using System.Text;

namespace Orleans.Coord.Tree;

/// <summary>Judges a tree that enters a group as a whole. The limits of writes have never applied to it.</summary>
public static class ForeignTree
{
    // Members refuse messages with an index from 2^62 on. This leaves room for 2^61 writes.
    private const long MaxZxid = 1L << 61;

    private const int ShownPathBytes = 200;

    /// <summary>Says why a group could not live with the tree, and what to do; null if it could.</summary>
    public static string? FaultOf(CoordStateMachine machine)
    {
        ArgumentNullException.ThrowIfNull(machine);
        if (machine.LastApplied > MaxZxid)
        {
            return $"The zxid 0x{machine.LastApplied:x} leaves no room for further writes. It must be at most "
                + $"0x{MaxZxid:x}. If you passed --above-zxid, pass a lower one.";
        }

        foreach (Znode node in machine.Tree.Root.SelfAndBelow())
        {
            long bytes = Math.Max((long)node.Name.Length + node.Data.Length, node.Acl.Encoded.Length);
            if (bytes > CoordLimits.MaxImportedZnodeBytes)
            {
                byte[] path = node.FullPath();
                return $"The znode {Encoding.UTF8.GetString(path, 0, Math.Min(path.Length, ShownPathBytes))} takes "
                    + $"{bytes} bytes, but a snapshot holds at most {CoordLimits.MaxImportedZnodeBytes} for one znode. "
                    + "Delete it at the source, or make it smaller.";
            }
        }

        return null;
    }
}
