using System.Data.Common;

namespace Orleans.Coord.Recipes;

/// <summary>Several locks that one session holds.</summary>
internal sealed class HeldLocks(ICoordClient client, List<CoordHandle> handles) : CoordMultiHandle
{
    private readonly Lazy<LostLink> _lost =
        new(() => new(client, [.. handles.Select(static handle => handle.HandleLostToken)]));

    private volatile Fence? _fence;

    public override IReadOnlyList<CoordHandle> Handles => handles;

    public override CancellationToken HandleLostToken => _lost.Value.Token;

    public override bool IsHeld => handles.TrueForAll(static handle => handle.IsHeld);

    public override CoordTransaction CreateGuardedTransaction() => handles.Aggregate(
        client.CreateTransaction(), static (guarded, handle) => ((HeldZnode)handle).Guard(guarded));

    public override Task<DbTransaction> BeginTransactionAsync(
        DbConnection connection, FencedTransactionOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ReopenGuard.MarkCaller();
        return BeginAsync();

        async Task<DbTransaction> BeginAsync()
        {
            Fence fence =
                _fence ??= await Fence.OfAsync([.. handles.Cast<HeldZnode>()], cancellationToken).ConfigureAwait(false);
            return await fence.BeginAsync(connection, options, CreateGuardedTransaction, cancellationToken)
                .ConfigureAwait(false);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        foreach (Task released in handles.ConvertAll(static handle => handle.DisposeAsync().AsTask()))
        {
            await released.ConfigureAwait(false);
        }

        if (_lost.IsValueCreated)
        {
            _lost.Value.Dispose();
        }
    }
}
