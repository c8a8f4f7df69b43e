namespace Orleans.Coord.Client;

public sealed partial class CoordClient
{
    /// <summary>Matches every version of a znode.</summary>
    public const int AnyVersion = -1;

    /// <inheritdoc/>
    public async Task<CreatedZnode> CreateAsync(
        string path,
        ReadOnlyMemory<byte> data = default,
        CreateMode mode = CreateMode.Persistent,
        IReadOnlyList<Acl>? acl = null,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default)
    {
        CreateOperation create = CreateOperation.New(_session.Options, _root, path, data, mode, acl, ttl);
        return await SendOrThrowAsync<CreateOperation, CreatedZnode>(create, path, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async Task<CoordResult<CreatedZnode>> TryCreateAsync(
        string path,
        ReadOnlyMemory<byte> data = default,
        CreateMode mode = CreateMode.Persistent,
        IReadOnlyList<Acl>? acl = null,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default)
    {
        CreateOperation create = CreateOperation.New(_session.Options, _root, path, data, mode, acl, ttl);
        CoordResult<CreatedZnode> result =
            await SendAsync<CreateOperation, CreatedZnode>(create, cancellationToken).ConfigureAwait(false);
        return result.OrThrow(path, CoordErrorCode.NodeExists, CoordErrorCode.NoNode);
    }

    /// <inheritdoc/>
    public Task<Stat> SetAsync(
        string path,
        ReadOnlyMemory<byte> data,
        int version = AnyVersion,
        CancellationToken cancellationToken = default) =>
        SendOrThrowAsync<SetOperation, Stat>(new(_root.ToServer(path), data, version), path, cancellationToken);

    /// <inheritdoc/>
    public async Task<CoordResult<Stat>> TrySetAsync(
        string path,
        ReadOnlyMemory<byte> data,
        int version = AnyVersion,
        CancellationToken cancellationToken = default)
    {
        CoordResult<Stat> result = await SendAsync<SetOperation, Stat>(
            new(_root.ToServer(path), data, version), cancellationToken).ConfigureAwait(false);
        return result.OrThrow(path, CoordErrorCode.NoNode, CoordErrorCode.BadVersion);
    }

    /// <inheritdoc/>
    public Task DeleteAsync(string path, int version = AnyVersion, CancellationToken cancellationToken = default) =>
        SendOrThrowAsync<DeleteOperation, Nothing>(new(_root.ToServer(path), version), path, cancellationToken);

    /// <inheritdoc/>
    public async Task<CoordResult> TryDeleteAsync(
        string path, int version = AnyVersion, CancellationToken cancellationToken = default)
    {
        CoordResult<Nothing> result = await SendAsync<DeleteOperation, Nothing>(
            new(_root.ToServer(path), version), cancellationToken).ConfigureAwait(false);
        return new(
            result.OrThrow(path, CoordErrorCode.NoNode, CoordErrorCode.BadVersion, CoordErrorCode.NotEmpty).Code);
    }

    /// <inheritdoc/>
    public Task<Stat> SetAclAsync(
        string path,
        IReadOnlyList<Acl> acl,
        int aclVersion = AnyVersion,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(acl);
        return SendOrThrowAsync<SetAclOperation, Stat>(
            new(_root.ToServer(path), acl, aclVersion), path, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<CoordResult<Stat>> TrySetAclAsync(
        string path,
        IReadOnlyList<Acl> acl,
        int aclVersion = AnyVersion,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(acl);
        CoordResult<Stat> result = await SendAsync<SetAclOperation, Stat>(
            new(_root.ToServer(path), acl, aclVersion), cancellationToken).ConfigureAwait(false);
        return result.OrThrow(path, CoordErrorCode.NoNode, CoordErrorCode.BadVersion);
    }

    /// <inheritdoc/>
    public Task EnsurePathAsync(
        string path, IReadOnlyList<Acl>? acl = null, CancellationToken cancellationToken = default) =>
        new SubtreeCalls(this).EnsurePathAsync(path, acl, cancellationToken);

    /// <inheritdoc/>
    public Task DeleteRecursiveAsync(string path, CancellationToken cancellationToken = default) =>
        new SubtreeCalls(this).DeleteRecursiveAsync(path, cancellationToken);

    /// <summary>Deletes a subtree, except for some subtrees whose parents cannot be deleted anyway.</summary>
    internal Task DeleteRecursiveAsync(string path, Func<string, bool> isSpared, CancellationToken cancellationToken) =>
        new SubtreeCalls(this, isSpared).DeleteRecursiveAsync(path, cancellationToken);

    /// <inheritdoc/>
    public CoordTransaction CreateTransaction() => new SessionTransaction(_session, _root);
}
