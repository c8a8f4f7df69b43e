using System.Globalization;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Orleans.LeaseProviders;

namespace Orleans.Coord.Clustering;

/// <summary>Orleans' leases, each a <see cref="CoordLease"/>. A lease's token is its fencing token.</summary>
/// <param name="source">Sessions with the ensemble. No lease depends on one.</param>
/// <param name="root">The parent of the leases.</param>
/// <param name="owner">This silo's name, for people to read.</param>
internal sealed class ZnodeLeaseProvider(CoordDataSource source, string root, string owner) : ILeaseProvider
{
    public Task<AcquireLeaseResult[]> Acquire(string category, LeaseRequest[] leaseRequests) =>
        Task.WhenAll(leaseRequests.Select(request => AskAsync(
            category, request.ResourceKey, ResponseCode.LeaseNotAvailable,
            lease => lease.TryAcquireAsync(owner, request.Duration))));

    public Task<AcquireLeaseResult[]> Renew(string category, AcquiredLease[] aquiredLeases) =>
        Task.WhenAll(aquiredLeases.Select(held => AskAsync(
            category, held.ResourceKey, ResponseCode.InvalidToken, lease => lease.TryRenewAsync(TokenOf(held)))));

    public Task Release(string category, AcquiredLease[] aquiredLeases) =>
        Task.WhenAll(aquiredLeases.Select(held => LeaseOf(category, held.ResourceKey).ReleaseAsync(TokenOf(held))));

    // No grant has the token 0.
    private static long TokenOf(AcquiredLease held) =>
        long.TryParse(held.Token, NumberStyles.None, CultureInfo.InvariantCulture, out long token) ? token : 0;

    private async Task<AcquireLeaseResult> AskAsync(
        string category, string key, ResponseCode refusal, Func<CoordLease, Task<LeaseGrant?>> ask)
    {
        // The owner counts from before its call, so that its time ends before the servers' does.
        DateTime start = source.Options.TimeProvider.GetUtcNow().UtcDateTime;
        try
        {
            return await ask(LeaseOf(category, key)).ConfigureAwait(false) is { } grant
                ? new(
                    new(key, grant.Duration, grant.FencingToken.ToString(CultureInfo.InvariantCulture), start),
                    ResponseCode.OK,
                    null)
                : new(new(key), refusal, null);
        }
        catch (Exception e) when (e is CoordException or FormatException)
        {
            return new(new(key), ResponseCode.TransientFailure, e);
        }
    }

    // Escaped text never contains a comma.
    private CoordLease LeaseOf(string category, string key) =>
        source.CreateLease($"{root}/{Uri.EscapeDataString(category)},{Uri.EscapeDataString(key)}");
}
