using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace ChaosApplication;

/// <summary>A job whose run lasts until it is cancelled.</summary>
public sealed class LongJob(Role role) : ICoordJob
{
    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        await role.HoldAsync(
            run.FencingToken, () => !cancellationToken.IsCancellationRequested, cancellationToken, lateLooks: 2);
        throw new InvalidOperationException("After a failure, the other process gets the next try.");
    }
}

/// <summary>A singleton that only holds. Its key is the name of one of its silo's roles.</summary>
public sealed class IdleSingleton(IEnumerable<Role> roles) : SingletonGrain
{
    // It looks at the handle and not at the token, which a silo that was frozen may cancel a moment late.
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) =>
        roles.Single(role => role.Name == this.GetPrimaryKeyString())
            .HoldAsync(hold.FencingToken, () => hold.IsHeld, lost);
}
