using Orleans.Concurrency;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Jute;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>A znode's operations as requests to the silo's replica.</summary>
[StatelessWorker(1)]
[Reentrant]
[Immovable]
[CollectionAgeLimit(Minutes = 2)]
[GrainType("coord.znode")]
internal sealed class ZnodeGrain : IGrainBase, IZnodeGrain, ICountedGrain, IDisposable
{
    // A grain keeps its path twice.
    private const int MaxKeptPathChars = 1024;

    private readonly CallerSessions _callers;
    private readonly IGrainFactory _grains;
    private readonly int _maxFrameBytes;
    private readonly string? _namespace;
    private readonly string _path;

    public ZnodeGrain(IGrainContext context, CallerSessions callers, LocalReplicas replicas, IGrainFactory grains)
    {
        GrainContext = context;
        _callers = callers;
        _grains = grains;
        _maxFrameBytes = replicas.MaxFrameBytes;
        (_namespace, _path) = NamespaceCallers.Split(this.GetPrimaryKeyString());
        Place = new GrainPlace(_path.Length <= MaxKeptPathChars ? replicas.Znodes : null);
    }

    public IGrainContext GrainContext { get; }

    public GrainPlace Place { get; }

    private CallerSessions Callers => NamespaceCallers.ForCall(GrainContext, _namespace, _callers);

    /// <summary>Orleans does this at the end of every grain, even if it never became active.</summary>
    public void Dispose() => Place.Dispose();

    public async Task<ZnodeValue> GetAsync(long? atLeast)
    {
        Answer answer = Checked(await ReadAsync(ZnodeRequest.Read(OpCode.GetData, _path), atLeast));
        return new ZnodeValue(answer.Data!, StatOf(answer), answer.Zxid);
    }

    public async Task<Stat?> ExistsAsync(long? atLeast)
    {
        Answer answer = await ReadAsync(ZnodeRequest.Read(OpCode.Exists, _path), atLeast);
        return answer.Code == CoordErrorCode.NoNode ? null : StatOf(Checked(answer));
    }

    public Task<ZnodeNames> GetChildrenAsync(long? atLeast) =>
        ReadNamesAsync(ZnodeRequest.Read(OpCode.GetChildren2, _path), atLeast);

    public Task<ZnodeNames> GetEphemeralsAsync(long? atLeast) =>
        ReadNamesAsync(ZnodeRequest.EphemeralChildren(_path), atLeast);

    public async Task<int> GetAllChildrenNumberAsync(long? atLeast)
    {
        Answer answer = Checked(await ReadAsync(ZnodeRequest.Of(OpCode.GetAllChildrenNumber, _path), atLeast));
        return new JuteReader(answer.Body.Span).ReadInt();
    }

    public async Task<string[]> ListSubtreeAsync(int limit, long? atLeast)
    {
        ZnodeArguments.CheckLimit(_path, limit);
        var request = ZnodeRequest.WithNumber(OpCode.ListRecursive, _path, limit);
        var reader = new JuteReader(Checked(await ReadAsync(request, atLeast)).Body.Span);
        return reader.ReadTexts();
    }

    public async Task<ZnodeAccess> GetAclAsync(long? atLeast)
    {
        Answer answer = Checked(await ReadAsync(ZnodeRequest.Of(OpCode.GetAcl, _path), atLeast));
        var reader = new JuteReader(answer.Body.Span);
        return new ZnodeAccess(reader.ReadAcl(), reader.ReadStat(), answer.Zxid);
    }

    public async Task<long> SyncAsync() => Checked(await ReadAsync(ZnodeRequest.Sync(_path), atLeast: null)).Zxid;

    public async Task<ZnodeCreated> CreateAsync(byte[] data, ZnodeCreateMode mode, Acl[]? acl, TimeSpan? timeToLive)
    {
        ZnodeArguments.CheckCreate(_path, data, mode, acl, timeToLive);
        Answer answer = await WriteAsync(
            ZnodeRequest.Create(_path, data, mode, acl, timeToLive), ZnodeArguments.SizeOf(_path, data, acl));
        var reader = new JuteReader(answer.Body.Span);
        return new ZnodeCreated(reader.ReadText(), answer.Zxid, reader.ReadStat());
    }

    public async Task<long> EnsureAsync(byte[] data)
    {
        ZnodeArguments.CheckPath(_path);
        ZnodeArguments.CheckData(_path, data);
        return (await WriteAsync(ZnodeRequest.Ensure(_path, data), ZnodeArguments.SizeOf(_path, data))).Zxid;
    }

    public async Task<Stat> SetAsync(byte[] data, int version)
    {
        ZnodeArguments.CheckPath(_path);
        ZnodeArguments.CheckData(_path, data);
        return StatOf(await WriteAsync(
            ZnodeRequest.Set(_path, data, version), ZnodeArguments.SizeOf(_path, data)));
    }

    public async Task<Stat> SetAclAsync(Acl[] acl, int version)
    {
        ZnodeArguments.CheckPath(_path);
        ZnodeArguments.CheckAcl(_path, acl);
        return StatOf(await WriteAsync(
            ZnodeRequest.SetAcl(_path, acl, version), ZnodeArguments.SizeOf(_path, acl: acl)));
    }

    public async Task<long> DeleteAsync(int version)
    {
        ZnodeArguments.CheckPath(_path);
        return (await WriteAsync(
            ZnodeRequest.WithNumber(OpCode.Delete, _path, version), ZnodeArguments.SizeOf(_path))).Zxid;
    }

    public async Task<long> DeleteSubtreeAsync(int limit)
    {
        ZnodeArguments.CheckPath(_path);
        ZnodeArguments.CheckLimit(_path, limit);
        return (await WriteAsync(
            ZnodeRequest.WithNumber(OpCode.RemoveRecursive, _path, limit), ZnodeArguments.SizeOf(_path))).Zxid;
    }

    public Task<IZnodeWatchGrain> GetWatchAsync(Guid stream)
    {
        ZnodeArguments.CheckPath(_path);
#pragma warning disable CA2263 // The generic method takes an extension only for interfaces whose keys all have one.
        return Task.FromResult(_namespace is null
            ? _grains.GetGrain<IZnodeWatchGrain>(stream)
            : _grains.GetGrain(typeof(IZnodeWatchGrain), stream, _namespace).AsReference<IZnodeWatchGrain>());
#pragma warning restore CA2263
    }

    private async Task<ZnodeNames> ReadNamesAsync(ZnodeRequest request, long? atLeast)
    {
        Answer answer = Checked(await ReadAsync(request, atLeast));
        var reader = new JuteReader(answer.Body.Span);
        return new ZnodeNames(reader.ReadTexts(), reader.ReadStat(), answer.Zxid);
    }

    private async Task<Answer> ReadAsync(ZnodeRequest request, long? atLeast)
    {
        ZnodeArguments.CheckPath(_path);
        ZnodeArguments.CheckZxid(_path, atLeast);
        ZnodeArguments.CheckSize(_path, ZnodeArguments.SizeOf(_path), _maxFrameBytes);
        using CallerLease caller = Callers.Lease();
        return await caller.ReadAsync(request, atLeast);
    }

    private async Task<Answer> WriteAsync(ZnodeRequest request, long bytes)
    {
        ZnodeArguments.CheckSize(_path, bytes, _maxFrameBytes);
        using CallerLease caller = Callers.Lease();
        return Checked(await caller.WriteAsync(request, bytes));
    }

    private Answer Checked(Answer answer) =>
        answer.Code == CoordErrorCode.Ok ? answer : throw new ZnodeException(answer.Code, _path);

    private static Stat StatOf(Answer answer)
    {
        var reader = new JuteReader(answer.Body.Span);
        return reader.ReadStat();
    }
}
