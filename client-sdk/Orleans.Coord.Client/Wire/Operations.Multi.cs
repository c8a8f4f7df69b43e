using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>One operation of a transaction.</summary>
/// <param name="Code">The kind of operation.</param>
/// <param name="Path">The znode, as the caller wrote it.</param>
/// <param name="Write">Writes its record.</param>
internal sealed record TransactionStep(OpCode Code, string Path, Action<JuteWriter> Write)
{
    /// <summary>A znode, by the server's path, and the czxid that it must have. A check goes first.</summary>
    public (string Path, long Czxid)? Condition { get; init; }
}

internal readonly record struct MultiOperation(IReadOnlyList<TransactionStep> Steps, Chroot Root)
    : IOperation<TransactionOutcome>
{
    /// <summary>Says what the server can do. That is known only when the operation is written.</summary>
    public Session? Session { get; init; }

    public OpCode Code => OpCode.Multi;

    public string? Path => null;

    public OnLoss OnLoss => OnLoss.Unknown;

    public void Write(JuteWriter writer, bool watch)
    {
        foreach (TransactionStep step in Steps)
        {
            if (step.Condition is var (path, czxid))
            {
                WriteCondition(writer, path, czxid);
            }

            MultiHeader.Write(writer, step.Code, done: false);
            step.Write(writer);
        }

        MultiHeader.Write(writer, OpCode.Error, done: true);
    }

    public TransactionOutcome Read(ref JuteReader reader)
    {
        var results = new List<TransactionResult>(Steps.Count);
        var failure = new TransactionOutcome(CoordErrorCode.Ok, -1, []);
        for (int i = 0; i < Steps.Count && !reader.Failed; i++)
        {
            if (Steps[i].Condition is not null && MultiHeader.Read(ref reader) == OpCode.Error)
            {
                failure = WorseOf(failure, (CoordErrorCode)reader.ReadInt(), i);
            }

            OpCode type = MultiHeader.Read(ref reader);
            if (type == OpCode.Error)
            {
                failure = WorseOf(failure, (CoordErrorCode)reader.ReadInt(), i);
            }
            else
            {
                results.Add(ReadResult(ref reader, type, Steps[i].Path));
            }
        }

        return results.Count == Steps.Count ? failure with { Results = results } : failure;
    }

    // Servers that number writes also compare stats, in which −1 matches anything. ZooKeeper gets a plain check, so
    // that the answer has the same form.
    private void WriteCondition(JuteWriter writer, string path, long czxid)
    {
        bool comparesStats = Session?.Has(ServerExtensions.NumberedWrites) == true;
        MultiHeader.Write(writer, comparesStats ? OpCode.CheckStat : OpCode.Check, done: false);
        writer.WriteString(path);
        writer.WriteInt(CoordClient.AnyVersion);
        if (comparesStats)
        {
            writer.WriteStat(new Stat(czxid, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1));
        }
    }

    // The results before the failed operation are 0, and those after it are RuntimeInconsistency. Only the failed
    // operation's own code says why.
    private static TransactionOutcome WorseOf(TransactionOutcome failure, CoordErrorCode code, int index)
    {
        bool isReason = code is not (CoordErrorCode.Ok or CoordErrorCode.RuntimeInconsistency);
        return isReason && failure.FailedIndex < 0 ? new TransactionOutcome(code, index, [])
            : failure.Committed ? failure with { Code = CoordErrorCode.RuntimeInconsistency }
            : failure;
    }

    private TransactionResult ReadResult(ref JuteReader reader, OpCode type, string path)
    {
        switch (type)
        {
            case OpCode.Create:
                return new CreateResult(Root.ToClient(reader.ReadText()));
            case OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                var created = new CreateResult(Root.ToClient(reader.ReadText()));
                reader.ReadStat();
                return created;
            case OpCode.SetData:
                return new SetResult(path, reader.ReadStat());
            case OpCode.Delete:
                return new DeleteResult(path);
            default:
                return new CheckResult(path);
        }
    }
}

/// <summary>One read of a multi-read.</summary>
/// <param name="Code">The kind of operation.</param>
/// <param name="Path">The znode, as the caller wrote it.</param>
/// <param name="ServerPath">The znode, as the server knows it.</param>
internal readonly record struct ReadStep(OpCode Code, string Path, string ServerPath);

internal readonly record struct MultiReadOperation(IReadOnlyList<ReadStep> Steps) : IOperation<ReadResult[]>
{
    public OpCode Code => OpCode.MultiRead;

    public string? Path => null;

    public OnLoss OnLoss => OnLoss.Repeat;

    public void Write(JuteWriter writer, bool watch)
    {
        foreach (ReadStep step in Steps)
        {
            MultiHeader.Write(writer, step.Code, done: false);
            WatchedPathRequest.Write(writer, step.ServerPath, watch: false);
        }

        MultiHeader.Write(writer, OpCode.Error, done: true);
    }

    public ReadResult[] Read(ref JuteReader reader)
    {
        var results = new ReadResult[Steps.Count];
        for (int i = 0; i < results.Length; i++)
        {
            string path = Steps[i].Path;
            results[i] = MultiHeader.Read(ref reader) switch
            {
                OpCode.GetData => new DataResult(path, new(reader.ReadBuffer().ToArray(), reader.ReadStat())),
                OpCode.GetChildren => new ChildrenResult(path, reader.ReadTexts()),
                _ => new FailedRead(path, (CoordErrorCode)reader.ReadInt()),
            };
        }

        return results;
    }
}
