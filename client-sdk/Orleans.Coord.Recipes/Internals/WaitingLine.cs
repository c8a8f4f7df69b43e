using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>Which part of a lock a contender asks for.</summary>
internal enum LockPart
{
    /// <summary>A plain lock, which excludes everybody.</summary>
    Whole,

    /// <summary>The leadership of an election, which excludes everybody.</summary>
    Leader,

    /// <summary>The writer's side, which excludes everybody.</summary>
    Write,

    /// <summary>The reader's side, which excludes writers.</summary>
    Read,
}

/// <summary>
/// The line at a lock's path. Each contender has one ephemeral sequential znode, and they get the lock in the order of
/// their numbers. Each waiter watches its own place and the last two contenders that it has to wait for.
/// <see cref="Turn"/> says how it learns from these that it is its turn.
/// </summary>
internal sealed class WaitingLine(ICoordClient client, string path, CoordLockOptions options)
{
    /// <summary>What Curator writes into a holder's znode to ask for the lock back.</summary>
    private static readonly byte[] Revoke = "__REVOKE__"u8.ToArray();

    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StampAfter = TimeSpan.FromMilliseconds(100);

    // That library deletes an empty line's znode, and the numbers start again.
    private bool ReusesNames => options.Layout == LockLayout.DistributedLock;

    private bool ServerKnowsNames => options.Layout is LockLayout.Kazoo or LockLayout.Curator;

    /// <summary>
    /// Takes a place and waits for the caller's turn. Returns null if others still come first when the time is over.
    /// The caller leaves by deleting the znode.
    /// </summary>
    /// <param name="part">What the caller asks for.</param>
    /// <param name="wait">How long to wait for others.</param>
    /// <param name="movesOn">Asked when the time is over: whether all who come first will leave without waiting for
    /// anybody. The caller then stays in the line.</param>
    /// <param name="passes">Asked if others come first: whether the caller may go on without its turn.</param>
    public async Task<CreatedZnode?> EnterAsync(
        LockPart part, WaitLimit wait, Func<CreatedZnode, Task<bool>>? movesOn = null,
        Func<CreatedZnode, Task<bool>>? passes = null)
    {
        using LineFront front = LineFront.Join(client, path);
        return (await TakeTurnAsync(part, front, wait, movesOn, passes).ConfigureAwait(false))?.Own;
    }

    /// <summary>Like <see cref="EnterAsync"/>, with a handle.</summary>
    public async Task<CoordHandle?> HoldAsync(LockPart part, WaitLimit wait)
    {
        TimeProvider clock = Steps.OptionsOf(client).TimeProvider;
        long asked = clock.GetTimestamp();
        using LineFront front = LineFront.Join(client, path);
        // One attempt at a lock that this session holds needs no write. The read shows that nobody has freed the lock.
        if (!wait.MayWait && front.Holder is { IsHeld: true } holder
            && await client.ReadAsync(holder.Path, wait.Token).ConfigureAwait(false) is not null)
        {
            return null;
        }

        if (await TakeTurnAsync(part, front, wait).ConfigureAwait(false) is not { } turn)
        {
            return null;
        }

        var held = new HeldZnode(client, turn.Own, options.ReleaseInBackground)
        {
            HasSharedName = ReusesNames,
            ExclusivePath = part == LockPart.Read ? null : path,
            ChangedSinceWait = turn.OwnChanged,
        };
        held.StandAt(LineFront.Join(client, path), HandsOver(part));

        // Waiters of ZooKeeperNetEx do not expect a write to the znode that they watch.
        if (clock.GetElapsedTime(asked) >= LongWait && ServerKnowsNames)
        {
            StampAsync(held, clock).Forget();
        }

        return held;
    }

    /// <summary>Like <see cref="HoldAsync"/>, with any session.</summary>
    public static Task<CoordHandle?> TryHoldAsync(
        Sessions sessions, string path, CoordLockOptions options, LockPart part, TimeSpan timeout,
        CancellationToken cancellationToken) => sessions.WaitAsync(
            RecipeOf(part), path, timeout,
            (client, wait) => new WaitingLine(client, path, options).HoldAsync(part, wait), cancellationToken);

    /// <summary>Gives up a place.</summary>
    public Task LeaveAsync(CreatedZnode place) =>
        OwnNode.DeleteAsync(client, place.Path, ReusesNames ? place.Stat.Czxid : null);

    /// <summary>Lists the holder and all waiters, in order.</summary>
    public async Task<List<LockContender>> ListAsync(CancellationToken cancellationToken)
    {
        var found = new List<LockContender>();
        foreach (string name in await ListNamesAsync(cancellationToken).ConfigureAwait(false))
        {
            if (await client.ReadAsync(Paths.Join(path, name), cancellationToken).ConfigureAwait(false) is { } node)
            {
                found.Add(Describe(node));
            }
        }

        return found;
    }

    /// <summary>The names of all contenders, in order.</summary>
    public async Task<List<string>> ListNamesAsync(CancellationToken cancellationToken)
    {
        ZnodeChildren? children = await client.ListAsync(path, cancellationToken).ConfigureAwait(false);
        return Contender.Order(children?.Names ?? []);
    }

    /// <summary>Reads a contender from its znode.</summary>
    public static LockContender Describe(ZnodeData node) =>
        new(Encoding.UTF8.GetString(node.Data.Span), node.Stat.Czxid);

    /// <summary>Asks a contender to release the lock. Returns false if it has left.</summary>
    public async Task<bool> TryRevokeAsync(string name, CancellationToken cancellationToken) =>
        (await client.TrySetAsync(Paths.Join(path, name), Revoke, cancellationToken: cancellationToken)
            .ConfigureAwait(false)).Succeeded;

    /// <summary>Whether somebody has asked the holder to release the lock.</summary>
    public static bool IsRevoked(ZnodeData node) => node.Data.Span.SequenceEqual(Revoke);

    private async Task<Turn?> TakeTurnAsync(
        LockPart part, LineFront front, WaitLimit wait, Func<CreatedZnode, Task<bool>>? movesOn = null,
        Func<CreatedZnode, Task<bool>>? passes = null)
    {
        var ahead = new LookAhead(client, path, ServerKnowsNames);
        while (true)
        {
            string prefix = Prefix(part);
            bool isUnique = HasUniqueNames(part);
            Task<CreatedZnode> creating;
            Task<PlaceInLine?>? asked;
            using (new RequestBatch(client))
            {
                creating = isUnique
                    ? OwnNode.CreateSequentialAsync(client, path, prefix, options.Data, options.PathMode)
                    : OwnNode.CreateNumberedAsync(client, path, prefix, options.Data, options.PathMode);
                options.AsksForPlace?.Invoke(creating);
                // Sent along with the create and answered after it, so it usually knows the new znode.
                asked = isUnique ? ahead.AskAsync(prefix, wait.MayWait, wait.Token) : null;
            }

            asked?.Forget();
            CreatedZnode own = await Steps.OrUndoAsync(creating, LeaveAsync, wait.Token).ConfigureAwait(false);
            options.HasPlace?.Invoke();
            bool? granted = null;
            try
            {
                var turn = new Turn(client, ahead, own, front, HandsOver(part));
                bool hasPassed = passes is not null && asked is not null
                    && await asked.ConfigureAwait(false) is { Ahead: > 0 } && await passes(own).ConfigureAwait(false);
                granted = hasPassed ? true : await turn.WaitAsync(asked, wait).ConfigureAwait(false);
                if (granted == false && movesOn is not null && await movesOn(own).ConfigureAwait(false))
                {
                    using var patient = new WaitLimit(wait.Token);
                    granted = await turn.WaitAsync(null, patient).ConfigureAwait(false);
                }

                if (granted is not null)
                {
                    return granted == true ? turn : null;
                }
            }
            finally
            {
                if (granted != true)
                {
                    LeaveAsync(own).Forget();
                }
            }
        }
    }

    // ZooKeeper does not repeat a delete whose answer was lost, so there the next holder's writes could pass it.
    private bool HandsOver(LockPart part) =>
        part is LockPart.Whole or LockPart.Write && ServerKnowsNames && client is CoordClient { HasLockTurns: true };

    private static string RecipeOf(LockPart part) => part switch
    {
        LockPart.Leader => "election",
        LockPart.Read => "read_lock",
        LockPart.Write => "write_lock",
        _ => "lock",
    };

    // Tools take a holder's modification time for the time of its grant. After a long wait it is wrong, so the holder
    // writes its data again. A lock that changes hands quickly is released before that, and pays nothing. The version
    // keeps the write from replacing a request to release the lock.
    private async Task StampAsync(HeldZnode held, TimeProvider clock)
    {
        await Task.Delay(StampAfter, clock).ConfigureAwait(false);
        if (held.IsHeld)
        {
            await client.TrySetAsync(held.Path, options.Data, version: 0).ConfigureAwait(false);
        }
    }

    private bool HasUniqueNames(LockPart part) =>
        (options.Layout, part) is not ((LockLayout.DistributedLock, _) or (LockLayout.ZooKeeperNetEx, LockPart.Leader));

    private string Prefix(LockPart part) => (options.Layout, part) switch
    {
        (LockLayout.Kazoo, LockPart.Read) => Paths.Unique() + "__rlock__",
        (LockLayout.Kazoo, _) => Paths.Unique() + options.NameNote + "__lock__",
        (LockLayout.ZooKeeperNetEx, LockPart.Leader) => "n_",
        (LockLayout.ZooKeeperNetEx, LockPart.Read) => $"x-{Paths.Unique()}-read-",
        (LockLayout.ZooKeeperNetEx, _) => $"x-{Paths.Unique()}-lock-",
        (LockLayout.DistributedLock, LockPart.Read) => "read-",
        (LockLayout.DistributedLock, LockPart.Write) => "write-",
        (LockLayout.DistributedLock, _) => "lock-",
        (_, LockPart.Whole or LockPart.Leader) => $"_c_{Paths.NewId():D}-lock-",
        (_, LockPart.Write) => $"_c_{Paths.NewId():D}-__WRIT__",
        _ => $"_c_{Paths.NewId():D}-__READ__",
    };
}
