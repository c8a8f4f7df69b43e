using System.Text;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime.Admin;

/// <summary>
/// Lists the sessions and the watches for operators. There may be a million of them, so a list takes many turns. It may
/// lack those that come or go in the meantime.
/// </summary>
internal sealed class ReplicaListings(ReplicaPump pump, MemoryScale memory)
{
    private const int MostBytesInTurn = 256 << 10;

    // Listing a session or an ephemeral takes as long as copying this much.
    private const int ItemBytes = 128;

    // What a report has for each watch besides its path.
    private const int WatchBytes = 64;

    private readonly long _maxBytes = memory.Fit(CoordLimits.MaxReportBytes);

    /// <summary>Whether a list has ended early, at <see cref="CoordLimits.MaxReportBytes"/>.</summary>
    public bool IsCutShort { get; private set; }

    /// <summary>The group's sessions and their ephemeral znodes.</summary>
    public async Task<List<SessionReport>> SessionsAsync(CancellationToken patience)
    {
        long[] ids = await AskAsync(
            replica => replica.Machine.Sessions.All.Select(static session => session.Id).ToArray(), patience);
        var reports = new List<SessionReport>();
        var paths = new List<byte[]>();
        long bytes = 0;
        for (int next = 0; next < ids.Length && bytes < _maxBytes;)
        {
            List<Found> some = await AskAsync(replica => Find(replica, ids.AsSpan(next), paths.Count), patience);
            foreach (Found found in some)
            {
                paths.AddRange(found.Paths.TakeWhile(path => (bytes += SizeOf(path)) < _maxBytes));

                // The session that fills the report is listed too. It is likely the one that the operator looks for.
                bool isFull = bytes >= _maxBytes;
                if (found.IsWhole || isFull)
                {
                    next++;
                    reports.Add(new(found.Id, found.TimeoutMs, found.ExpiresAt, Sorted(paths), found.Client));
                    paths.Clear();
                }

                if (isFull)
                {
                    break;
                }
            }
        }

        // These sessions have ended between two turns.
        reports.RemoveAll(static report => report.TimeoutMs == 0);
        IsCutShort |= bytes >= _maxBytes;
        return reports;
    }

    /// <summary>The watches of this member's clients.</summary>
    public async Task<List<WatchReport>> WatchesAsync(CancellationToken patience)
    {
        IEnumerator<(long, byte[])> watches = await AskAsync(WatchesOf, patience);
        var reports = new List<WatchReport>();
        long bytes = 0;
        while (bytes < _maxBytes && await AskAsync(_ => Next(watches), patience) is [_, ..] some)
        {
            foreach ((long id, byte[] path) in some)
            {
                bytes += WatchBytes + SizeOf(path);
                if (bytes < _maxBytes)
                {
                    reports.Add(new WatchReport(TextOf(path), id));
                }
            }
        }

        IsCutShort |= bytes >= _maxBytes;
        return reports;
    }

    private async Task<T> AskAsync<T>(Func<Replica, T> question, CancellationToken patience) =>
        await pump.LookAsync(question).WaitAsync(patience);

    /// <summary>What a path counts for in a report. JSON may take six characters for a byte.</summary>
    public static long SizeOf(byte[] path) => path.Length
        + (5L * path.Count(static b => !char.IsAsciiLetterOrDigit((char)b) && !"/-_.:"u8.Contains(b)));

    // A watched path may be far longer than any znode's. To escape it, JSON would keep 16 MiB for each thread.
    private static string TextOf(byte[] path) => path.Length <= CoordLimits.MaxPathBytes
        ? Encoding.UTF8.GetString(path)
        : Encoding.UTF8.GetString(path, 0, CoordLimits.MaxPathBytes) + "...";

    // Each step reads the replica's state, so it must run in a turn.
    private static IEnumerator<(long, byte[])> WatchesOf(Replica replica) =>
        replica.Machine.Watches.SessionIds.ToArray()
            .SelectMany(id => replica.Machine.Watches.PathsOf(id), static (id, path) => (id, path))
            .GetEnumerator();

    private static List<(long, byte[])> Next(IEnumerator<(long, byte[] Path)> watches)
    {
        var found = new List<(long, byte[])>();
        for (int bytes = 0; bytes < MostBytesInTurn && watches.MoveNext();)
        {
            found.Add(watches.Current);
            bytes += WatchBytes + watches.Current.Path.Length;
        }

        return found;
    }

    // Some paths of the first session may already be listed.
    private static List<Found> Find(Replica replica, ReadOnlySpan<long> ids, int listed)
    {
        DateTimeOffset now = DateTimeOffset.FromUnixTimeMilliseconds(replica.Now.WallMs);
        var all = new List<Found>();
        int left = MostBytesInTurn;
        foreach (long id in ids)
        {
            if (left <= 0 || all is [.., { IsWhole: false }])
            {
                break;
            }

            List<byte[]> paths = replica.Machine.EphemeralPaths(id, listed, left);
            replica.Machine.Sessions.TryGet(id, out Session? session);
            all.Add(new Found(
                id, session?.TimeoutMs ?? 0,
                replica.Leases.Remaining(id, replica.Now.MonotonicMs) is { } ms ? now.AddMilliseconds(ms) : null,
                replica.FindClient(id)?.Connection.RemoteEndPoint.ToString(),
                paths, IsWhole: listed + paths.Count >= replica.Machine.EphemeralCountOf(id)));
            left -= ItemBytes
                + paths.Sum(static path => Math.Max(ItemBytes + path.Length, CoordStateMachine.CostOfPath(path)));
            listed = 0;
        }

        return all;
    }

    private static string[] Sorted(List<byte[]> paths)
    {
        paths.Sort(static (a, b) => a.AsSpan().SequenceCompareTo(b));
        return [.. paths.Select(Encoding.UTF8.GetString)];
    }

    private sealed record Found(
        long Id, int TimeoutMs, DateTimeOffset? ExpiresAt, string? Client, List<byte[]> Paths, bool IsWhole);
}
