using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>Which part of a lock a contender asks for.</summary>
internal enum LockPart
{
    /// <summary>A plain lock, which excludes everybody.</summary>
    Whole,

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

    /// <summary>
    /// Takes a place and waits for the caller's turn. Returns null if the caller would have to wait but
    /// <paramref name="wait"/> is false. The caller leaves by deleting the znode.
    /// </summary>
    public async Task<CreatedZnode?> EnterAsync(LockPart part, bool wait, CancellationToken cancellationToken)
    {
        using LineFront front = LineFront.Join(client, path);
        while (true)
        {
            string prefix = Prefix(part);
            Task<CreatedZnode> creating = OwnNode.CreateSequentialAsync(client, path, prefix, options.Data);
            // Sent along with the create and answered after it, so it usually knows the new znode.
            Task<PlaceInLine?> looking = LookAhead.AskAsync(client, path, prefix, wait, cancellationToken);
            looking.Forget();
            CreatedZnode own =
                await Steps.OrUndoAsync(creating, node => LeaveAsync(node), cancellationToken).ConfigureAwait(false);
            options.HasPlace?.Invoke();
            bool granted = false;
            try
            {
                bool? turn = await new Turn(client, path, own, front).WaitAsync(looking, wait, cancellationToken)
                    .ConfigureAwait(false);
                granted = turn == true;
                if (turn is not null)
                {
                    return granted ? own : null;
                }
            }
            finally
            {
                if (!granted)
                {
                    LeaveAsync(own).Forget();
                }
            }
        }
    }

    /// <summary>Like <see cref="EnterAsync"/>, with a time limit and a handle, and with any session.</summary>
    public static Task<CoordHandle?> TryHoldAsync(
        Sessions sessions, string path, CoordLockOptions options, LockPart part, TimeSpan timeout,
        CancellationToken cancellationToken) => Steps.TryAsync(
            timeout,
            limit => sessions.RepeatAsync(
                client => new WaitingLine(client, path, options).HoldAsync(part, timeout != TimeSpan.Zero, limit),
                limit),
            cancellationToken);

    /// <summary>Gives up a place.</summary>
    public Task LeaveAsync(CreatedZnode place) => OwnNode.DeleteAsync(client, place.Path);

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

    private async Task<CoordHandle?> HoldAsync(LockPart part, bool wait, CancellationToken cancellationToken) =>
        await EnterAsync(part, wait, cancellationToken).ConfigureAwait(false) is { } place
            ? new HeldZnode(client, place, options.ReleaseInBackground)
            : null;

    private string Prefix(LockPart part) => (options.Layout, part) switch
    {
        (LockLayout.Kazoo, LockPart.Read) => Paths.Unique() + "__rlock__",
        (LockLayout.Kazoo, _) => Paths.Unique() + "__lock__",
        (_, LockPart.Whole) => $"_c_{Guid.NewGuid():D}-lock-",
        (_, LockPart.Write) => $"_c_{Guid.NewGuid():D}-__WRIT__",
        _ => $"_c_{Guid.NewGuid():D}-__READ__",
    };
}
