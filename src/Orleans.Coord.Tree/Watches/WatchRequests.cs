using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>Runs operations on watches. They are local to this replica, and the log does not contain them.</summary>
internal sealed class WatchRequests(TreeCore core)
{
    /// <summary>
    /// See <see cref="CoordStateMachine.WatchOperation"/>; setWatches is a <see cref="LongRead"/>.
    /// </summary>
    public CoordErrorCode Run(
        OpCode op, ReadOnlySpan<byte> body, long sessionId, CallerIdentities who, JuteWriter reply) => op switch
    {
        OpCode.AddWatch => AddWatch(body, sessionId, who, reply),
        OpCode.RemoveWatches or OpCode.CheckWatches => RemoveOrCheck(op, body, sessionId),
        _ => CoordErrorCode.Unimplemented,
    };

    /// <summary>Vectors, in the order of the request: data, exists, child, persistent, persistent recursive.</summary>
    public static WatchKinds KindOfVector(int vector) => vector switch
    {
        0 or 1 => WatchKinds.Data,
        2 => WatchKinds.Child,
        3 => WatchKinds.Persistent,
        _ => WatchKinds.PersistentRecursive,
    };

    /// <summary>
    /// What a one-shot watch would have reported since <paramref name="lastSeen"/> if it were still set.
    /// </summary>
    public static WatchEventType Missed(int vector, Znode? node, long lastSeen) => (vector, node) switch
    {
        (0, null) or (2, null) => WatchEventType.NodeDeleted,
        (0, { } found) when found.Fields.Mzxid > lastSeen => WatchEventType.NodeDataChanged,
        (1, not null) => WatchEventType.NodeCreated,
        (2, { } found) when found.Fields.Pzxid > lastSeen => WatchEventType.NodeChildrenChanged,
        _ => WatchEventType.None,
    };

    public static bool AreWatchVectors(ReadOnlySpan<byte> body, int vectors)
    {
        var reader = new JuteReader(body);
        reader.ReadLong();
        for (int vector = 0; vector < vectors; vector++)
        {
            int left = reader.ReadCount(sizeof(int));
            if (left < 0)
            {
                return false;
            }

            for (; left > 0; left--)
            {
                reader.ReadBuffer(out bool isNull);
                if (isNull && KindOfVector(vector) != WatchKinds.Persistent)
                {
                    return false;
                }
            }
        }

        return !reader.Failed;
    }

    private CoordErrorCode AddWatch(ReadOnlySpan<byte> body, long sessionId, CallerIdentities who, JuteWriter reply)
    {
        var reader = new JuteReader(body);
        ReadOnlySpan<byte> path = reader.ReadBuffer(out bool isNull);
        int mode = reader.ReadInt();
        if (reader.Failed || isNull || mode is not (0 or 1))
        {
            return CoordErrorCode.MarshallingError;
        }

        if (!core.Watches.HasRoom(sessionId, path))
        {
            return CoordErrorCode.ThrottledOp;
        }

        core.ExtraWork += (long)ReadWork.Watch * WatchTable.CostOfChange(path);
        core.Watches.Add(sessionId, who, path, mode == 0 ? WatchKinds.Persistent : WatchKinds.PersistentRecursive);
        reply.WriteInt(0);
        return CoordErrorCode.Ok;
    }

    private CoordErrorCode RemoveOrCheck(OpCode op, ReadOnlySpan<byte> body, long sessionId)
    {
        var reader = new JuteReader(body);
        ReadOnlySpan<byte> path = reader.ReadBuffer(out bool isNull);
        WatchKinds kinds = reader.ReadInt() switch
        {
            1 => WatchKinds.Child,
            2 => WatchKinds.Data,
            3 => WatchKinds.Data | WatchKinds.Child | WatchKinds.Persistent | WatchKinds.PersistentRecursive,
            4 => WatchKinds.Persistent,
            5 => WatchKinds.PersistentRecursive,
            _ => WatchKinds.None,
        };
        if (reader.Failed || kinds == WatchKinds.None)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (isNull)
        {
            return CoordErrorCode.NoWatcher;
        }

        bool found = op == OpCode.RemoveWatches
            ? core.Watches.Remove(sessionId, path, kinds)
            : (core.Watches.KindsOf(sessionId, path) & kinds) != 0;
        core.ExtraWork += found ? (long)ReadWork.Watch * (WatchTable.CostOfChange(path) - 1) : 0;
        return found ? CoordErrorCode.Ok : CoordErrorCode.NoWatcher;
    }
}
