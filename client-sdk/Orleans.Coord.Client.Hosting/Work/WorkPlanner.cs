using System.Text;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Work that a host can do.</summary>
/// <param name="Name">Its name, the same on all hosts that have it.</param>
/// <param name="KeysPath">The parent of its keys; null for fixed work, whose only key is the empty one.</param>
/// <param name="Follow">
/// Gets its keys, each with its hosts, the chosen one first. It gets no keys while this host is not in the list. It is
/// called for one plan at a time, and must not block.
/// </param>
internal sealed record WorkKind(string Name, string? KeysPath, Action<IReadOnlyDictionary<string, string[]>> Follow);

/// <summary>
/// Tells a host which keys are its own. It puts the host into a list in the tree, with the names of its kinds of work.
/// It watches that list and the lists of keys, and computes the <see cref="Assignment"/> after each change.
/// </summary>
/// <param name="source">Provides the sessions.</param>
/// <param name="hostsPath">The parent of the hosts' znodes.</param>
/// <param name="host">This host's name among them.</param>
/// <param name="kinds">What this host can do.</param>
/// <param name="log">Gets each cause of a refusal once.</param>
internal sealed partial class WorkPlanner(
    CoordDataSource source, string hostsPath, string host, IReadOnlyList<WorkKind> kinds, ILogger log)
{
    private static readonly Dictionary<string, string[]> NoPlan = [];

    // Each change of a list makes every host read it whole and plan anew. That must take only a small part of
    // the time while keys are being added, so the longest list is read at most once a second.
    private static readonly TimeSpan RestPerKey = TimeSpan.FromMicroseconds(100);

    private readonly Lock _gate = new();
    private readonly TimeProvider _clock = source.Options.TimeProvider;
    private readonly CauseLog _causes = new(source.Options.TimeProvider);
    private readonly Dictionary<WorkKind, string[]> _keys = [];
    private readonly Dictionary<string, Exception> _faults = [];
    private ILookup<string, string>? _hosts;

    /// <summary>Why this host cannot join the hosts, or read a list of keys; null if it can.</summary>
    public Exception? Fault
    {
        get
        {
            lock (_gate)
            {
                return _faults.Values.FirstOrDefault();
            }
        }
    }

    /// <summary>The names of a host's kinds of work.</summary>
    public static IEnumerable<string> NamesOf(GroupMember host) => Encoding.UTF8.GetString(host.Data.Span)
        .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(Uri.UnescapeDataString);

    /// <summary>Whether some host in a list has a kind of work.</summary>
    public static async Task<bool> HasHostAsync(
        CoordDataSource source, string hostsPath, string kind, CancellationToken cancellationToken) =>
        (await new CoordGroup(source, hostsPath).GetMembersAsync(cancellationToken).ConfigureAwait(false))
            .Any(member => NamesOf(member).Contains(kind));

    /// <summary>Plans until it is stopped, with one session after the other. Then this host has left.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && !source.IsDisposed)
        {
            try
            {
                await FollowAsync(await source.WaitForConnectedAsync(stop).ConfigureAwait(false), stop)
                    .ConfigureAwait(false);
            }
            catch (Exception e) when (e is SessionLostException or OperationCanceledException)
            {
                // The host stops, or joins again: its session was lost, or somebody has deleted its znode.
            }
            catch (Exception e) when (e is CoordException or ObjectDisposedException)
            {
                await RefusedAsync(hostsPath, e, stop).ConfigureAwait(false);
            }
        }
    }

    private async Task FollowAsync(CoordClient client, CancellationToken stop)
    {
        var hosts = new CoordGroup(client, hostsPath) { NeedsOwners = true, PathMode = CreateMode.Persistent };
        byte[] names = Encoding.UTF8.GetBytes(
            string.Join('\n', kinds.Select(static kind => Uri.EscapeDataString(kind.Name))));
        CoordHandle membership = await hosts.JoinAsync(host, names, stop).ConfigureAwait(false);
        await using (membership.ConfigureAwait(false))
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(stop, membership.HandleLostToken);
            Task[] watches =
            [
                FollowHostsAsync(hosts, end.Token),
                .. kinds.Where(static kind => kind.KeysPath is not null)
                    .Select(kind => FollowKeysAsync(client, kind, end.Token)),
            ];
            Task first = await Task.WhenAny(watches).ConfigureAwait(false);
            await end.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(watches).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Forget();
            await (membership is HeldZnode { Refusal: { } refusal } ? throw refusal : first).ConfigureAwait(false);
        }
    }

    private async Task FollowHostsAsync(CoordGroup hosts, CancellationToken end)
    {
        await foreach (IReadOnlyList<GroupMember> members in hosts.WatchMembersAsync(end).ConfigureAwait(false))
        {
            lock (_gate)
            {
                _faults.Remove(hostsPath);
                _hosts = members.SelectMany(NamesOf, static (member, name) => (name, member.Id))
                    .ToLookup(static pair => pair.name, static pair => pair.Id);
                PlanFixed(_hosts);
                foreach ((WorkKind kind, string[] keys) in _keys)
                {
                    kind.Follow(Assignment.Of(keys, _hosts[kind.Name]));
                }
            }
        }
    }

    // Fixed work is spread as a whole, or else each would be alone in its assignment. Hosts of other applications or
    // versions have other names, so the names that have the same hosts form one assignment.
    private void PlanFixed(ILookup<string, string> hosts)
    {
        foreach (IGrouping<string, WorkKind> alike in kinds.Where(static kind => kind.KeysPath is null)
            .GroupBy(kind => string.Join('/', hosts[kind.Name])))
        {
            Dictionary<string, string[]> orders =
                Assignment.Of(alike.Select(static kind => kind.Name), hosts[alike.First().Name]);
            foreach (WorkKind kind in alike)
            {
                kind.Follow(new Dictionary<string, string[]> { [""] = orders[kind.Name] });
            }
        }
    }

    // A list that cannot be read must not stop the other kinds.
    private async Task FollowKeysAsync(CoordClient client, WorkKind kind, CancellationToken end)
    {
        string path = kind.KeysPath!;
        while (true)
        {
            try
            {
                Watched<ZnodeChildren?> list = await client.ListAndWatchAsync(path, end).ConfigureAwait(false);
                string[] keys = [.. WorkKeys.KeysOf(list.Value)];
                lock (_gate)
                {
                    _faults.Remove(path);
                    _keys[kind] = keys;
                    if (_hosts is not null)
                    {
                        kind.Follow(Assignment.Of(keys, _hosts[kind.Name]));
                    }
                }

                await Task.Delay(RestPerKey * keys.Length, _clock, end).ConfigureAwait(false);
                await list.Changed.WaitAsync(end).ConfigureAwait(false);
            }
            catch (CoordException e) when (e is not SessionLostException)
            {
                await RefusedAsync(path, e, end).ConfigureAwait(false);
                end.ThrowIfCancellationRequested();
            }
        }
    }

    private void Forget()
    {
        lock (_gate)
        {
            _hosts = null;
            _keys.Clear();
            foreach (WorkKind kind in kinds)
            {
                kind.Follow(NoPlan);
            }
        }
    }

    private async Task RefusedAsync(string path, Exception error, CancellationToken end)
    {
        lock (_gate)
        {
            _faults[path] = error;
        }

        if (!end.IsCancellationRequested && _causes.IsNew(path, error))
        {
            LogRefused(log, path, error);
        }

        await Task.Delay(Refusals.Pause, _clock, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [LoggerMessage(650, LogLevel.Error, "This host cannot use {Path}, so it gets none of that work. It keeps trying")]
    private static partial void LogRefused(ILogger logger, string path, Exception error);
}
