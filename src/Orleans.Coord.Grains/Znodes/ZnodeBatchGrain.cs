using Orleans.Concurrency;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Jute;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>Several operations as one request to the silo's replica.</summary>
[StatelessWorker(1)]
[Reentrant]
[Immovable]
[CollectionAgeLimit(Minutes = 2)]
[GrainType("coord.znodebatch")]
internal sealed class ZnodeBatchGrain(IGrainContext context, CallerSessions callers, LocalReplicas replicas)
    : IGrainBase, IZnodeBatchGrain, ICountedGrain, IDisposable
{
    private const string Batch = "a batch";

    private readonly string? _namespace = MemberHomes.NameOf(context.GrainId);

    public IGrainContext GrainContext { get; } = context;

    public GrainPlace Place { get; } = new(replicas.Znodes);

    private CallerSessions Callers => NamespaceCallers.ForCall(GrainContext, _namespace, callers);

    /// <summary>Orleans does this at the end of every grain, even if it never became active.</summary>
    public void Dispose() => Place.Dispose();

    public async Task<ZnodeBatch> WriteAsync(ZnodeWrite[] writes)
    {
        CheckItems(writes);
        (ZnodeRequest[] parts, long bytes) = PartsOf(writes, RequestOf, SizeOf);
        using CallerLease caller = Callers.Lease();
        Answer answer = Checked(await caller.WriteAsync(ZnodeRequest.Multi(OpCode.Multi, parts), bytes));
        var reader = new JuteReader(answer.Body.Span);
        return new ZnodeBatch(ReadWritten(writes, ref reader), answer.Zxid);
    }

    public async Task<ZnodeReadings> ReadAsync(ZnodeRead[] reads, long? atLeast)
    {
        CheckItems(reads);
        ZnodeArguments.CheckZxid(Batch, atLeast);
        (ZnodeRequest[] parts, _) = PartsOf(reads, RequestOf, static read => ZnodeArguments.SizeOf(read.Path));
        using CallerLease caller = Callers.Lease();
        return ReadingsOf(
            reads, Checked(await caller.ReadAsync(ZnodeRequest.Multi(OpCode.MultiRead, parts), atLeast, parts.Length)));
    }

    public async Task<Acl[]> WhoAmIAsync()
    {
        using CallerLease caller = Callers.Lease();
        // The answer depends only on the caller's credentials, so the leader need not be asked.
        Answer answer = Checked(await caller.ReadAsync(ZnodeRequest.WhoAmI, atLeast: 0));
        var reader = new JuteReader(answer.Body.Span);
        var identities = new Acl[Math.Max(0, reader.ReadCount(2 * sizeof(int)))];
        for (int i = 0; i < identities.Length; i++)
        {
            identities[i] = new Acl(Permissions.None, reader.ReadText(), reader.ReadText());
        }

        return [.. identities.Where(identity => identity.Scheme != "ip")];
    }

    // Checks the size after each item, because a short call may repeat a large one a million times.
    private (ZnodeRequest[] Parts, long Bytes) PartsOf<T>(
        T[] items, Func<T, ZnodeRequest> requestOf, Func<T, long> sizeOf)
    {
        List<ZnodeRequest> parts = [];
        long bytes = 0;
        foreach (T item in items)
        {
            parts.Add(requestOf(item));
            bytes += sizeOf(item);
            ZnodeArguments.CheckSize(Batch, bytes, replicas.MaxFrameBytes);
        }

        return ([.. parts], bytes);
    }

    private static void CheckItems<T>(T[] items)
        where T : class
    {
        if (items is null || items.Length == 0 || Array.Exists(items, item => item is null))
        {
            throw ZnodeArguments.Refusal(Batch, "it is empty, or contains null");
        }
    }

    private static ZnodeRequest RequestOf(ZnodeWrite write)
    {
        if (write.Kind == ZnodeWriteKind.Create)
        {
            ZnodeArguments.CheckCreate(write.Path, write.Data, write.Mode, write.Acl, write.TimeToLive);
            return ZnodeRequest.Create(write.Path, write.Data, write.Mode, write.Acl, write.TimeToLive);
        }

        ZnodeArguments.CheckPath(write.Path);
        switch (write.Kind)
        {
            case ZnodeWriteKind.Set:
                ZnodeArguments.CheckData(write.Path, write.Data);
                return ZnodeRequest.Set(write.Path, write.Data, write.Version);
            case ZnodeWriteKind.Delete:
                return ZnodeRequest.WithNumber(OpCode.Delete, write.Path, write.Version);
            case ZnodeWriteKind.Check:
                return ZnodeRequest.WithNumber(OpCode.Check, write.Path, write.Version);
            case ZnodeWriteKind.CheckMissing:
                return ZnodeRequest.WithNumber(OpCode.CheckNotExists, write.Path, -1);
            default:
                throw ZnodeArguments.Refusal(write.Path, $"there is no write of kind {(int)write.Kind}");
        }
    }

    // Arguments that an operation does not use are not checked.
    private static long SizeOf(ZnodeWrite write) => ZnodeArguments.SizeOf(
        write.Path, write.Data, write.Kind == ZnodeWriteKind.Create ? write.Acl : null);

    private static ZnodeRequest RequestOf(ZnodeRead read)
    {
        ZnodeArguments.CheckPath(read.Path);
        OpCode op = read.Kind switch
        {
            ZnodeReadKind.Data => OpCode.GetData,
            ZnodeReadKind.Children => OpCode.GetChildren2,
            ZnodeReadKind.Stat => OpCode.Exists,
            _ => throw ZnodeArguments.Refusal(read.Path, $"there is no read of kind {(int)read.Kind}"),
        };
        return ZnodeRequest.Read(op, read.Path);
    }

    // Results before the refused write are 0, and those after it are RuntimeInconsistency. Only the refused write's own
    // code says why.
    private static ZnodeWritten[] ReadWritten(ZnodeWrite[] writes, ref JuteReader reader)
    {
        var written = new ZnodeWritten[writes.Length];
        for (int i = 0; i < written.Length; i++)
        {
            string path = writes[i].Path;
            switch (MultiHeader.Read(ref reader))
            {
                case OpCode.Error:
                    var code = (CoordErrorCode)reader.ReadInt();
                    if (code is not (CoordErrorCode.Ok or CoordErrorCode.RuntimeInconsistency))
                    {
                        throw new ZnodeBatchException(code, path, i);
                    }

                    break;
                case OpCode.Create:
                    written[i] = new ZnodeWritten(reader.ReadText(), null);
                    break;
                case OpCode.Create2:
                    written[i] = new ZnodeWritten(reader.ReadText(), null);
                    reader.ReadStat();
                    break;
                case OpCode.SetData:
                    written[i] = new ZnodeWritten(path, reader.ReadStat());
                    break;
                default:
                    written[i] = new ZnodeWritten(path, null);
                    break;
            }
        }

        return written;
    }

    private static ZnodeReadings ReadingsOf(ZnodeRead[] reads, Answer answer)
    {
        var reader = new JuteReader(answer.Body.Span);
        var found = new ZnodeReading[reads.Length];
        for (int i = 0; i < found.Length; i++)
        {
            found[i] = ReadFound(reads[i].Path, ref reader);
        }

        return new ZnodeReadings(found, answer.Zxid);
    }

    private static ZnodeReading ReadFound(string path, ref JuteReader reader)
    {
        // Callers share the session. If one of them has read Keeper's flags, failures come in Keeper's form.
        switch (MultiHeader.ReadResult(ref reader, out CoordErrorCode code))
        {
            case OpCode.GetData:
                byte[] data = reader.ReadBuffer().ToArray();
                return new ZnodeReading(path, CoordErrorCode.Ok, reader.ReadStat(), data, null);
            case OpCode.GetChildren2:
                string[] names = reader.ReadTexts();
                return new ZnodeReading(path, CoordErrorCode.Ok, reader.ReadStat(), null, names);
            case OpCode.Exists:
                return new ZnodeReading(path, CoordErrorCode.Ok, reader.ReadStat(), null, null);
            default:
                return new ZnodeReading(path, code, null, null, null);
        }
    }

    private static Answer Checked(Answer answer) =>
        answer.Code == CoordErrorCode.Ok ? answer : throw new ZnodeException(answer.Code, Batch);
}
