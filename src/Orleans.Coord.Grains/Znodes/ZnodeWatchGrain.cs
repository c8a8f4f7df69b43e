using System.Runtime.CompilerServices;
using Orleans.Concurrency;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>Carries one stream of changes, and ends with it.</summary>
[Reentrant]
[PreferLocalPlacement]
[GrainDirectory(EchoDirectory.Name)]
[CollectionAgeLimit(Minutes = 2)]
[GrainType("coord.znodewatch")]
[Immovable]
internal sealed class ZnodeWatchGrain(IGrainContext context, CallerSessions callers, LocalReplicas replicas)
    : IGrainBase, IZnodeWatchGrain, ICountedGrain, IDisposable
{
    private bool _isUsed;

    public IGrainContext GrainContext { get; } = context;

    public GrainPlace Place { get; } = new(replicas.Streams);

    /// <summary>Orleans does this at the end of every grain, even if it never became active.</summary>
    public void Dispose() => Place.Dispose();

    public IAsyncEnumerable<ZnodeChanges> ReadAsync(
        string path, ZnodeScope scope, long since, CancellationToken cancellationToken)
    {
        if (!_isUsed && Place.Client is null)
        {
            replicas.Refusals.Add($"this silo has too many streams of changes ({nameof(CoordLimits.MaxGrains)})");
            this.DeactivateOnIdle();
            throw new ZnodeException(
                CoordErrorCode.ThrottledOp,
                path,
                $"this silo already has {replicas.Streams.Limit} streams of changes. End the streams that you no "
                + "longer need");
        }

        (string? name, path) = NamespaceCallers.Split(path);
        CallerSessions sessions = NamespaceCallers.Of(GrainContext, name, callers);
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
        return ReadAsync(sessions, CallerSessions.Shown(), path, scope, since, cancellationToken);
    }

    private async IAsyncEnumerable<ZnodeChanges> ReadAsync(
        CallerSessions sessions,
        CallerCredential[] credentials,
        string path,
        ZnodeScope scope,
        long since,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        try
        {
            using CallerLease caller = sessions.Lease(credentials);
            using var stream = new ChangeStream(caller.Watches, path, scope, since);
            do
            {
                yield return await stream.NextAsync(cancellationToken);
            }
            while (!NamespaceCallers.FollowMember(GrainContext));

            throw new ReplicaRefusedException("The namespace's member has left this silo. Use a new key.");
        }
        finally
        {
            this.DeactivateOnIdle();
        }
    }
}
