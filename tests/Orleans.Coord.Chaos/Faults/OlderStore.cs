using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>
/// The store goes back to a copy, and the operator accepts the loss as the manual says. The holders on the ports
/// outlive that. Acknowledged writes are lost, so only the two promises still count.
/// </summary>
internal sealed class OlderStore(Options options, Ensemble ensemble, IStoreServer store)
{
    public Fault Fault => new("store-goes-back", GoBackAsync) { IsAlone = true };

    private async Task<string> GoBackAsync(Dice dice)
    {
        // A copy of a frozen server's files is what a crash would have left.
        string copy = $"{store.Folder}-older";
        store.Signal("STOP");
        Shell.Run(["cp", "--archive", store.Folder, copy]);
        store.Signal("CONT");
        long copied = Run.Now;

        // The worker's names change hands, so grants and releases are among the lost writes.
        ensemble.Worker.End("TERM");
        ensemble.Worker.Start();
        int ms = await dice.PauseAsync(8000, 12_000);
        Fact[] haveSeenMore = [.. ensemble.Holds.HeldSince(copied)
            .Where(hold => hold.Name.Contains("Writing", StringComparison.Ordinal))];

        ensemble.Members.ToList().ForEach(silo => silo.Signal("KILL"));
        store.Kill();
        ensemble.Members.ToList().ForEach(silo => silo.End("KILL"));
        ensemble.Holds.VoidLeases();
        Directory.Delete(store.Folder, recursive: true);
        Directory.Move(copy, store.Folder);
        await Task.Delay(TimeSpan.FromSeconds(12));

        // A session whose client has seen lost writes must expire, although the older tree still knows it.
        ensemble.Heal();
        await Trial.AwaitAsync(
            () => Task.FromResult<string[]>([.. ensemble.Lacking()]), options.Recovery, "the store went back");
        await Task.Delay(TimeSpan.FromSeconds(3));
        long serving = Run.Now;
        await Task.Delay(TimeSpan.FromSeconds(5));
        if (haveSeenMore.Intersect(ensemble.Holds.HeldSince(serving)).FirstOrDefault() is { } survivor)
        {
            throw new LivenessException($"{survivor.Name} has seen writes that the store has lost, and still holds");
        }

        return $"by at least {ms} ms, which {haveSeenMore.Length} writing holders had seen";
    }
}
