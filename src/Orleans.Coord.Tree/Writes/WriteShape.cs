using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>What a write is going to do, read from its bytes alone, for the code that orders writes.</summary>
public static class WriteShape
{
    private const int OrdinaryIdentityBytes = 512;

    private static ReadOnlySpan<byte> AuthScheme => "\0\0\0\u0004auth"u8;

    /// <summary>Whether a write frees room and takes none. A multi may contain only deletes and checks.</summary>
    /// <param name="op">The operation on the wire.</param>
    /// <param name="body">Its body.</param>
    public static bool FreesRoom(OpCode op, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        if (op == OpCode.Numbered)
        {
            op = WrappedRequest.Read(op, ref reader).Op;
        }

        if (op != OpCode.Multi || !MultiFormat.IsMultiOfWrites(reader.Rest))
        {
            return Operation.Of(op).FreesRoom;
        }

        bool frees = false;
        while (MultiHeader.TryReadNext(ref reader, out OpCode part))
        {
            if (Operation.Of(part).Creates || part == OpCode.SetData)
            {
                return false;
            }

            frees |= Operation.Of(part).FreesRoom;
            MultiHeader.Skip(part, ref reader);
        }

        return frees;
    }

    /// <summary>Whether a request would create an ephemeral znode. False if it cannot be read.</summary>
    /// <param name="op">The operation on the wire.</param>
    /// <param name="body">Its body.</param>
    public static bool CreatesEphemeral(OpCode op, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        if (op == OpCode.Numbered)
        {
            op = WrappedRequest.Read(op, ref reader).Op;
        }

        if (op != OpCode.Multi)
        {
            return ReadsEphemeral(op, ref reader, inMulti: false);
        }

        ReadOnlySpan<byte> operations = reader.Rest;
        if (!MultiFormat.IsMultiOfWrites(operations))
        {
            return false;
        }

        while (MultiHeader.TryReadNext(ref reader, out OpCode part))
        {
            if (ReadsEphemeral(part, ref reader, inMulti: true))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Counts the names in a write as <see cref="CoordLimits.MaxWriteNames"/> describes, and estimates the bytes of its
    /// answer from above. Stops counting beyond that limit, and then gives the largest estimate.
    /// </summary>
    /// <param name="op">The operation on the wire.</param>
    /// <param name="body">Its body.</param>
    public static (long Names, long AnswerBytes) Measure(OpCode op, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        op = op == OpCode.Numbered ? WrappedRequest.Read(op, ref reader).Op : op;
        if (op != OpCode.Multi)
        {
            ReadOnlySpan<byte> own = new JuteReader(reader.Rest).ReadString();
            return (NamesOfPath(own, previous: default) + NamesOfList(op, reader), AnswerBytes(op, own));
        }

        (long names, long bytes) = (0, 0);
        ReadOnlySpan<byte> previous = default;
        while (names <= CoordLimits.MaxWriteNames && MultiHeader.TryReadNext(ref reader, out OpCode part))
        {
            ReadOnlySpan<byte> path = new JuteReader(reader.Rest).ReadString();
            names += NamesOfPath(path, previous) + NamesOfList(part, reader);
            previous = path;
            bytes += AnswerBytes(part, path);
            if (!Operation.Of(part).MayStandInMulti || !MultiHeader.Skip(part, ref reader))
            {
                break;
            }
        }

        return (names, names > CoordLimits.MaxWriteNames ? long.MaxValue : bytes);
    }

    /// <summary>Whether a write is a setACL.</summary>
    /// <param name="op">The operation on the wire.</param>
    /// <param name="body">Its body.</param>
    /// <param name="isOpen">Whether its list gives everybody all rights. That list takes no room.</param>
    public static bool SetsList(OpCode op, ReadOnlySpan<byte> body, out bool isOpen)
    {
        var reader = new JuteReader(body);
        op = op == OpCode.Numbered ? WrappedRequest.Read(op, ref reader).Op : op;
        isOpen = op == OpCode.SetAcl && ListOf(op, reader).SequenceEqual(AclRules.OpenEncoded);
        return op == OpCode.SetAcl;
    }

    /// <summary>
    /// Estimates the work of a session's end, as a number of znodes. An ephemeral with a long or deep path counts as
    /// several.
    /// </summary>
    public static int WeighEnd(CoordStateMachine machine, long sessionId)
    {
        ArgumentNullException.ThrowIfNull(machine);
        var sample = new EphemeralSample(machine, sessionId);
        long weight = 0;
        for (int i = 0; i < sample.Count; i++)
        {
            weight += EntryBudget.Weigh(sample[i].PathLength, sample[i].Depth);
        }

        return (int)Math.Min(int.MaxValue, weight * sample.Total / Math.Max(1, sample.Count));
    }

    /// <summary>See <see cref="CoordStateMachine.WeightOf"/>.</summary>
    internal static int Weigh(
        ZnodeTree tree, WatchTable watches, OpCode op, ReadOnlySpan<byte> body, int identityBytes)
    {
        // Bytes that go to the disks of all members take longer than the changes in the tree.
        const int OrdinaryBytes = 4096;
        const int BytesPerZnode = 512;

        // A subtree may have grown when its removal runs, because other writes are under way. A removal that fails
        // leaves the subtree to the next one. That takes longest in a multi, which deletes it and puts it back.
        const int LeastOfRemoval = 200;
        const int LeastOfUndoneRemoval = 1300;
        int bytes = body.Length + identityBytes;
        long weight = 0;
        long mayRemove = 0;
        var reader = new JuteReader(body);
        if (op == OpCode.Numbered)
        {
            op = WrappedRequest.Read(op, ref reader).Op;
        }

        if (op != OpCode.Multi)
        {
            weight += WeighPart(tree, watches, op, reader) + WeighNames(reader);
            // It may also compare all identities with the list of each znode.
            int least = Math.Clamp(identityBytes / 2, LeastOfRemoval, LeastOfUndoneRemoval);
            mayRemove = Math.Min(LimitOf(op, reader), least);
        }
        else
        {
            // Each operation may compare all identities with another list.
            int judgement = identityBytes / OrdinaryIdentityBytes;

            // What weighs more fills the write window, however much it is.
            const int Enough = 4_000;
            while (weight <= Enough && MultiHeader.TryReadNext(ref reader, out OpCode part)
                && Operation.Of(part).MayStandInMulti)
            {
                weight += WeighPart(tree, watches, part, reader) + WeighNames(reader) + judgement;
                mayRemove = Math.Min(mayRemove + LimitOf(part, reader), LeastOfUndoneRemoval);
                MultiHeader.Skip(part, ref reader);
            }
        }

        const int PairsPerZnode = 8;
        weight = Math.Max(weight, mayRemove);
        weight += op == OpCode.Reconfig ? ReconfigRequest.PairsOf(body) / PairsPerZnode : 0;
        weight += WeighAuth(op == OpCode.Multi ? body : ListOf(op, reader), identityBytes);

        // Small writes of one znode are counted by their size alone.
        weight += weight > 1 || bytes > OrdinaryBytes ? bytes / BytesPerZnode : 0;
        return (int)Math.Clamp(weight, 1, int.MaxValue);
    }

    // Names that the previous path had too are in the processor's cache. Each other one may be anywhere in memory.
    private static long NamesOfPath(ReadOnlySpan<byte> path, ReadOnlySpan<byte> previous)
    {
        const int NamesPerNew = 8;
        const int BytesPerName = 8;
        int shared = path[..path.CommonPrefixLength(previous)].Count((byte)'/');
        int known = Math.Max(0, shared - 1);
        long names = known + (NamesPerNew * Math.Max(1L, path.Count((byte)'/') - known));
        return Math.Max(names, path.Length / BytesPerName);
    }

    // The limits on a list do not count its duplicates, but finding them takes time. The reader is a copy.
    private static long NamesOfList(OpCode op, JuteReader reader)
    {
        const int NamesPerEntry = 4;
        return TryReachList(op, ref reader)
            ? (long)NamesPerEntry * Math.Max(0, reader.ReadCount(AclRules.MinEntryBytes))
            : 0;
    }

    // Empty if the operation has no list. The reader is a copy.
    private static ReadOnlySpan<byte> ListOf(OpCode op, JuteReader reader)
    {
        if (!TryReachList(op, ref reader))
        {
            return default;
        }

        ReadOnlySpan<byte> rest = reader.Rest;
        reader.SkipAcl();
        return reader.Failed ? default : rest[..^reader.Rest.Length];
    }

    private static bool TryReachList(OpCode op, ref JuteReader reader)
    {
        if (op != OpCode.SetAcl && !Operation.Of(op).Creates)
        {
            return false;
        }

        reader.ReadString();
        if (op != OpCode.SetAcl)
        {
            // A create has its data before its list.
            reader.ReadBuffer();
        }

        return true;
    }

    // A header, mostly a stat, and for a create its path with a sequence number.
    private static long AnswerBytes(OpCode op, ReadOnlySpan<byte> path)
    {
        const int WithStat = 96;
        const int Without = 13;
        return Operation.Of(op).Creates ? WithStat + path.Length
            : op is OpCode.Check or OpCode.Delete or OpCode.RemoveRecursive or OpCode.TryRemove ? Without
            : WithStat;
    }

    // The reader is a copy. Each operation that changes a znode begins with its path.
    private static long WeighPart(ZnodeTree tree, WatchTable watches, OpCode op, JuteReader reader)
    {
        const int EventsPerZnode = 16;

        // Further watchers do not fit in the processor's cache. Fetching one takes as long as several events.
        const int CachedWatchers = 512;
        const int EventsOfFetch = 3;
        (long znodes, int pathBytes, int names) = ZnodesOf(tree, op, reader);
        long watchers = op is OpCode.Check or OpCode.SetAcl ? 0
            : watches.WatchersOf(reader.ReadString(), withParent: op != OpCode.SetData);
        long fetches = Math.Max(0, watchers - CachedWatchers);
        long events = WatchTable.CostOf(pathBytes, (znodes * watchers) + (EventsOfFetch * fetches));
        return 1 + ((znodes - 1) * EntryBudget.Weigh(pathBytes, names)) + (events / EventsPerZnode);
    }

    /// <summary>
    /// How many znodes an operation would change now, and the mean bytes of their paths. For a subtree, also the mean
    /// number of names. The reader is a copy.
    /// </summary>
    private static (long Count, int PathBytes, int Names) ZnodesOf(ZnodeTree tree, OpCode op, JuteReader reader)
    {
        long limit = LimitOf(op, reader);
        ReadOnlySpan<byte> path = reader.ReadString();
        return limit > 1 && tree.Find(path)?.ChildTable is { Below: > 0 and int below } table
            ? (Math.Min(limit, 1L + below), (int)(table.PathBytesBelow / below), (int)(table.NamesBelow / below))
            : (1, path.Length, 0);
    }

    // The most znodes that a removeRecursive may remove; 0 for other operations.
    private static long LimitOf(OpCode op, JuteReader reader) =>
        op == OpCode.RemoveRecursive ? (uint)NumberedPathRequest.Read(ref reader).Number : 0;

    // Each `auth` in an access control list becomes the caller's identities. So a short write may take much memory.
    private static long WeighAuth(ReadOnlySpan<byte> lists, int identityBytes)
    {
        const int ListBytesPerZnode = 128;
        long bytes = (long)lists.Count(AuthScheme) * identityBytes;
        return bytes > OrdinaryIdentityBytes ? bytes / ListBytesPerZnode : 0;
    }

    /// <summary>What the look-up of a request's path weighs, in znodes. The reader is a copy.</summary>
    internal static int WeighNames(JuteReader reader)
    {
        const int NamesPerZnode = 16;
        ReadOnlySpan<byte> path = reader.ReadString();
        return path.Length < 2 * NamesPerZnode ? 0 : path.Count((byte)'/') / NamesPerZnode;
    }

    private static bool ReadsEphemeral(OpCode op, ref JuteReader reader, bool inMulti)
    {
        if (!Operation.Of(op).Creates)
        {
            _ = inMulti && MultiHeader.Skip(op, ref reader);
            return false;
        }

        CoordErrorCode code = CreateMode.Resolve(
            CreateRequest.Read(op, ref reader), inMulti, CommandOptions.None, out CreateMode mode);
        return !reader.Failed && code == CoordErrorCode.Ok && mode.Kind == ZnodeKind.Ephemeral;
    }
}
