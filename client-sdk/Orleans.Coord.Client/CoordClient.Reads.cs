namespace Orleans.Coord.Client;

public sealed partial class CoordClient
{
    /// <inheritdoc/>
    public Task<ZnodeData> GetAsync(string path, CancellationToken cancellationToken = default) =>
        GetAsync(path, ReadMode.Local, cancellationToken);

    /// <inheritdoc/>
    public async Task<ZnodeData> GetAsync(string path, ReadMode mode, CancellationToken cancellationToken = default)
    {
        CoordResult<ZnodeData> result = await ReadAsync<GetOperation, ZnodeData>(
            new(_root.ToServer(path)), mode, cancellationToken).ConfigureAwait(false);
        return result.OrThrow(path).Value!;
    }

    /// <inheritdoc/>
    public Task<ZnodeData?> TryGetAsync(string path, CancellationToken cancellationToken = default) =>
        TryGetAsync(path, ReadMode.Local, cancellationToken);

    /// <inheritdoc/>
    public async Task<ZnodeData?> TryGetAsync(string path, ReadMode mode, CancellationToken cancellationToken = default)
    {
        CoordResult<ZnodeData> result = await ReadAsync<GetOperation, ZnodeData>(
            new(_root.ToServer(path)), mode, cancellationToken).ConfigureAwait(false);
        return result.OrThrow(path, CoordErrorCode.NoNode).Value;
    }

    /// <inheritdoc/>
    public Task<Stat?> ExistsAsync(string path, CancellationToken cancellationToken = default) =>
        ExistsAsync(path, ReadMode.Local, cancellationToken);

    /// <inheritdoc/>
    public async Task<Stat?> ExistsAsync(string path, ReadMode mode, CancellationToken cancellationToken = default)
    {
        CoordResult<Stat> result = await ReadAsync<ExistsOperation, Stat>(
            new(_root.ToServer(path)), mode, cancellationToken).ConfigureAwait(false);
        return result.OrThrow(path, CoordErrorCode.NoNode).Succeeded ? result.Value : null;
    }

    /// <inheritdoc/>
    public Task<ZnodeChildren> GetChildrenAsync(string path, CancellationToken cancellationToken = default) =>
        GetChildrenAsync(path, ReadMode.Local, cancellationToken);

    /// <inheritdoc/>
    public async Task<ZnodeChildren> GetChildrenAsync(
        string path, ReadMode mode, CancellationToken cancellationToken = default)
    {
        CoordResult<ZnodeChildren> result = await ReadAsync<ChildrenOperation, ZnodeChildren>(
            new(_root.ToServer(path)), mode, cancellationToken).ConfigureAwait(false);
        return result.OrThrow(path).Value!;
    }

    /// <inheritdoc/>
    public Task<ZnodeChildren?> TryGetChildrenAsync(string path, CancellationToken cancellationToken = default) =>
        TryGetChildrenAsync(path, ReadMode.Local, cancellationToken);

    /// <inheritdoc/>
    public async Task<ZnodeChildren?> TryGetChildrenAsync(
        string path, ReadMode mode, CancellationToken cancellationToken = default)
    {
        CoordResult<ZnodeChildren> result = await ReadAsync<ChildrenOperation, ZnodeChildren>(
            new(_root.ToServer(path)), mode, cancellationToken).ConfigureAwait(false);
        return result.OrThrow(path, CoordErrorCode.NoNode).Value;
    }

    /// <inheritdoc/>
    public async Task<ZnodeChildrenPage> GetChildrenPageAsync(
        string path, string? after = null, int limit = 1000, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(limit);
        try
        {
            return await SendOrThrowAsync<PageOperation, ZnodeChildrenPage>(
                new(_root.ToServer(path), after ?? "", limit), path, cancellationToken).ConfigureAwait(false);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.Unimplemented)
        {
            return await Pages.CutFromListAsync(this, path, after, limit, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public Task<ZnodeAcl> GetAclAsync(string path, CancellationToken cancellationToken = default) =>
        SendOrThrowAsync<GetAclOperation, ZnodeAcl>(new(_root.ToServer(path)), path, cancellationToken);

    /// <inheritdoc/>
    public Task SyncAsync(string path = "/", CancellationToken cancellationToken = default) =>
        SendOrThrowAsync<SyncOperation, Nothing>(
            new(_root.ToServer(path), OnLoss.Repeat), path, cancellationToken);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> GetEphemeralsAsync(
        string prefix = "/", CancellationToken cancellationToken = default)
    {
        string[] paths = await SendOrThrowAsync<EphemeralsOperation, string[]>(
            new(_root.ToServer(prefix)), prefix, cancellationToken).ConfigureAwait(false);
        return [.. paths.Where(_root.Contains).Select(_root.ToClient)];
    }

    /// <inheritdoc/>
    public Task<int> CountDescendantsAsync(string path, CancellationToken cancellationToken = default) =>
        SendOrThrowAsync<DescendantsOperation, int>(new(_root.ToServer(path)), path, cancellationToken);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<CoordIdentity>> WhoAmIAsync(CancellationToken cancellationToken = default) =>
        await SendOrThrowAsync<WhoAmIOperation, CoordIdentity[]>(default, null, cancellationToken)
            .ConfigureAwait(false);

    /// <inheritdoc/>
    public CoordMultiRead CreateMultiRead() => new SessionMultiRead(_session, _root);

    private Task<CoordResult<T>> ReadAsync<TOperation, T>(
        TOperation operation, ReadMode mode, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T> =>
        SendRequestAsync(
            new Request<TOperation, T>(operation) { IsLinearizable = mode == ReadMode.Linearizable },
            cancellationToken);
}
