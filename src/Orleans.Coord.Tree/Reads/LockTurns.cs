using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Tells a contender for a lock who is before it, and watches them in the same step. The contender then needs no list
/// of the whole line.
/// </summary>
internal sealed class LockTurns(TreeCore core)
{
    public CoordErrorCode Read(ReadOnlySpan<byte> body, long sessionId, CallerIdentities who, JuteWriter reply)
    {
        var reader = new JuteReader(body);
        ReadOnlySpan<byte> path = reader.ReadBuffer(out bool isNull);
        ReadOnlySpan<byte> name = reader.ReadBuffer(out bool hasNoName);
        bool watch = reader.ReadBool() && sessionId != 0;
        if (reader.Failed || isNull || hasNoName)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (core.Tree.Find(path) is not { } line)
        {
            return CoordErrorCode.NoNode;
        }

        if (!MayRead(line, who))
        {
            return CoordErrorCode.NoAuth;
        }

        if (line.ChildCount > CoordLimits.MaxLockContenders)
        {
            return CoordErrorCode.BadArguments;
        }

        // Every name is read twice.
        core.ExtraWork += 2L * ReadWork.Visit * line.ChildCount;
        if (Find(line, name) is not { } own || !ContenderName.TryParse(own.Name, out ContenderName place))
        {
            return CoordErrorCode.NoNode;
        }

        int ahead = CountAhead(line, place, out Znode? last, out Znode? lastButOne);
        if (last?.EphemeralOwner == sessionId)
        {
            // The session itself knows when the last one's turn comes.
            lastButOne = null;
        }

        return Tell(ahead, [own, last, lastButOne], ahead > 0 && watch ? sessionId : 0, who, reply);
    }

    private static Znode? Find(Znode line, ReadOnlySpan<byte> name)
    {
        foreach (Znode child in line.Children)
        {
            if (child.Name.StartsWith(name))
            {
                return child;
            }
        }

        return null;
    }

    private static int CountAhead(Znode line, ContenderName own, out Znode? last, out Znode? lastButOne)
    {
        int ahead = 0;
        (last, lastButOne) = (null, null);
        (ContenderName nearest, ContenderName next) = (default, default);
        foreach (Znode child in line.Children)
        {
            if (!ContenderName.TryParse(child.Name, out ContenderName other) || !own.WaitsFor(other))
            {
                continue;
            }

            ahead++;
            if (last is null || nearest.IsBefore(other))
            {
                (lastButOne, next) = (last, nearest);
                (last, nearest) = (child, other);
            }
            else if (lastButOne is null || next.IsBefore(other))
            {
                (lastButOne, next) = (child, other);
            }
        }

        return ahead;
    }

    private CoordErrorCode Tell(
        int ahead, ReadOnlySpan<Znode?> contenders, long watcher, CallerIdentities who, JuteWriter reply)
    {
        foreach (Znode? contender in contenders)
        {
            // Whoever may not read a znode gets no events of it, and would wait for ever.
            if (contender is { } znode && !MayRead(znode, who))
            {
                return CoordErrorCode.NoAuth;
            }
        }

        reply.WriteInt(ahead);
        int countAt = reply.Length;
        int count = 0;
        reply.WriteInt(0);
        foreach (Znode? contender in contenders)
        {
            if (contender is not { } znode)
            {
                continue;
            }

            reply.WriteBuffer(znode.Name);
            reply.WriteStat(znode.ToStat());
            count++;
            if (watcher != 0)
            {
                byte[] path = znode.FullPath();
                if (!core.Watches.HasRoom(watcher, path))
                {
                    return CoordErrorCode.ThrottledOp;
                }

                core.ExtraWork += ReadWork.Watch;
                core.Watches.Add(watcher, who, path, WatchKinds.Data);
            }
        }

        reply.PatchInt(countAt, count);
        return CoordErrorCode.Ok;
    }

    private bool MayRead(Znode znode, CallerIdentities who)
    {
        AclList acl = znode.Acl;
        core.ExtraWork += acl.IsOpen ? 0 : ReadWork.Judgement(acl, who.Encoded);
        return acl.IsOpen || AclRules.Allows(acl, Permissions.Read, who.Encoded);
    }
}
