using System.Net;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>Carries connections to a member of a namespace.</summary>
/// <param name="current">The namespace in the newest catalog that this silo has.</param>
/// <param name="ownSilo">The id of this silo. A member here is asked first.</param>
/// <param name="grains">Those of this silo.</param>
/// <param name="silos">Says which silos are active.</param>
internal sealed class ConnectionCarrier(Func<Space> current, int ownSilo, IGrainFactory grains, ReplicaSilos silos)
    : Carrier
{
    public override async Task<ICarriedSessionGrain?> OpenAsync(
        IPEndPoint client, IReadOnlyList<(string Scheme, string Id)> identities, CancellationToken ending = default)
    {
        Space space = current();
        string[] proven = [.. identities.SelectMany(static identity => new[] { identity.Scheme, identity.Id })];
        foreach (SpaceMember member in space.Members
            .Where(member => silos.Find(new ReplicaId((byte)member.Silo)) is not null)
            .OrderBy(member => (member.Silo != ownSilo, member.Role != MemberRole.Voter, Random.Shared.Next())))
        {
            var grain = grains.GetGrain<ICarriedSessionGrain>(
                GridKeys.Of(GridKeys.NewId(), member.Silo, member.Replica.Value));
            Task<bool> opening = CallAsync(() => grain.OpenAsync(space.Id, client.ToString(), proven));
            await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (opening is { IsCompletedSuccessfully: true, Result: true })
            {
                return grain;
            }

            await CloseAsync(grain);
        }

        return null;
    }

    // Turns a synchronous exception of a silo that is stopping into a failed task.
    private static async Task<T> CallAsync<T>(Func<Task<T>> call) => await call();
}
