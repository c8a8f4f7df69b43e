using System.Runtime.CompilerServices;
using Orleans.Concurrency;
using Orleans.Coord.Grains.Placement;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>Carries one stream of changes, and ends with it.</summary>
[Reentrant]
[PreferLocalPlacement]
[GrainDirectory(EchoDirectory.Name)]
[CollectionAgeLimit(Minutes = 2)]
internal sealed class ZnodeWatchGrain(IGrainContext context, CallerSessions callers, LocalReplicas replicas)
    : IGrainBase, IZnodeWatchGrain, IStreamingGrain, IDisposable
{
    private bool _isUsed;

    public IGrainContext GrainContext { get; } = context;

    public GrainPlace Place { get; } = new(replicas.Streams);

    public ExtensionCalls Extensions { get; } = new();

    /// <summary>Orleans does this at the end of every grain, even if it never became active.</summary>
    public void Dispose() => Place.Dispose();

    public IAsyncEnumerable<ZnodeChanges> ReadAsync(
        string path, ZnodeScope scope, long since, CancellationToken cancellationToken)
    {
        if (!_isUsed && !HasRoomFor(path))
        {
            replicas.Refusals.Add($"this silo has too many streams of changes ({nameof(CoordLimits.MaxGrains)})");
            this.DeactivateOnIdle();
            throw new ZnodeException(
                CoordErrorCode.ThrottledOp,
                path,
                $"this client has its share of the silo's {replicas.Streams.Limit} streams of changes. End the "
                + "streams that it no longer needs");
        }

        ZnodeArguments.CheckPath(path);
        ZnodeArguments.CheckZxid(path, since);
        ZnodeArguments.CheckSize(path, ZnodeArguments.SizeOf(path), replicas.MaxFrameBytes);
        if (!Enum.IsDefined(scope))
        {
            throw ZnodeArguments.Refusal(path, $"there is no scope {(int)scope}");
        }

        if (_isUsed || path.Length > CoordLimits.MaxPathBytes)
        {
            throw ZnodeArguments.Refusal(
                path,
                _isUsed ? "this grain has already served a stream. Use a new key" : "no znode can have so long a path");
        }

        _isUsed = true;
        // Read here, because the request context belongs to the call. Code that runs later may have another one.
        return new LazyStream<ZnodeChanges>(ReadAsync(CallerSessions.Shown(), path, scope, since, cancellationToken));
    }

    // A path that is too long is refused, and not kept.
    private bool HasRoomFor(string? path)
    {
        Extensions.ArgumentBytes = path?.Length <= CoordLimits.MaxPathBytes ? sizeof(char) * path.Length : 0;
        return Place.Client is not null && Extensions.TryKeep(contextBytes: 0, Place);
    }

    private async IAsyncEnumerable<Func<ZnodeChanges>> ReadAsync(
        CallerCredential[] credentials,
        string path,
        ZnodeScope scope,
        long since,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        try
        {
            using CallerLease caller = callers.Lease(credentials);
            using var stream = new ChangeStream(caller.Watches, replicas.Unsent, path, scope, since);
            while (true)
            {
                yield return await stream.NextAsync(cancellationToken);
            }
        }
        finally
        {
            this.DeactivateOnIdle();
        }
    }
}
