using System.CommandLine;
using System.Net.Sockets;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// Reads a live ZooKeeper's znodes over its protocol, in passes. The first pass reads everything. Each further pass
/// asks for all stats and reads what has changed. A pass without any change proves that the result existed at one
/// moment, between that pass and the one before.
/// </summary>
/// <remarks>It uses passes instead of watches, because a change of an access control list fires no watch.</remarks>
/// <param name="connection">The server. This class closes the connection.</param>
/// <param name="mirror">What is known about it.</param>
/// <param name="top">Reads only what is at, above and below this path.</param>
/// <param name="progress">Shown to the operator.</param>
internal sealed class LiveZooKeeper(
    ZooKeeperConnection connection, LiveMirror mirror, string top, ProgressLine progress) : IDisposable
{
    /// <summary>What stands between a silo and the name of a namespace.</summary>
    public const string NamespaceMark = ";Namespace=";

    private const int TimeoutMs = 30_000;
    private const int Window = 256;
    private const int MaxNamed = 5;

    // A request costs ZooKeeper far more than a read does. So one multi-read gets the stats of many known leaves. It
    // must get their data too, so only small leaves take part.
    private const int BatchZnodes = 64;
    private const int SmallBytes = 4096;

    // An access control list is followed by a stat.
    private const int StatBytes = 68;

    private readonly Queue<string> _waiting = new();
    private readonly Queue<(string Path, OpCode Op)> _sent = new();
    private readonly List<string> _batch = [];
    private readonly HashSet<string> _seen = [];
    private readonly HashSet<string> _refused = [];
    private readonly List<string> _unreadable = [];
    private readonly Dictionary<string, (Stat Stat, byte[]? Data)> _halves = [];

    /// <summary>The credentials of <c>--auth</c>, or else of <c>COORD_AUTH</c>, which others cannot see.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="option">Its <c>--auth</c>.</param>
    /// <param name="servers">Those that get the credentials, without TLS.</param>
    /// <exception cref="StartupException">One is another machine, and the user has not allowed that.</exception>
    public static string[] Credentials(ParseResult parsed, Option<string[]> option, params string[] servers)
    {
        string[] given = parsed.GetValue(option) ?? [];
        if (given is [] && Environment.GetEnvironmentVariable("COORD_AUTH") is { Length: > 0 } text)
        {
            given = [text.Count(':') == 1 ? "digest:" + text : text];
        }

        string? remote = Array.Find(servers, static server =>
            ZooKeeperConnection.TryParse(server.Split(NamespaceMark)[0], out string host, out _)
            && !Client.ServerList.IsLoopbackName(host));
        return given is [] || remote is null
            || Cli.ConnectionSettings.TlsChoice(parsed, Environment.GetEnvironmentVariable) == false
                ? given
                : throw new StartupException(
                    $"The password would go to {remote} in plain text, because this command copies without TLS. Run it "
                    + "on that machine, or through a tunnel. If nobody else can read that network, pass --tls=false.");
    }

    /// <summary>Opens a session with a server and logs in.</summary>
    /// <exception cref="StartupException">It does not answer, or does not accept the credentials.</exception>
    public static ZooKeeperConnection Connect(string server, IEnumerable<string> auth)
    {
        string[] parts = server.Split(NamespaceMark);
        if (!ZooKeeperConnection.TryParse(parts[0], out string host, out ushort port))
        {
            throw new StartupException($"{server} must be HOST:PORT.");
        }

        ZooKeeperConnection connection;
        try
        {
            connection = ZooKeeperConnection.Open(host, port, TimeoutMs, parts.ElementAtOrDefault(1));
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            throw new StartupException($"ZooKeeper at {server} does not answer: {e.Message}", e);
        }

        foreach (string pair in auth)
        {
            int split = pair.IndexOf(':', StringComparison.Ordinal);
            string scheme = pair[..Math.Max(0, split)];
            if (!connection.Authenticate(scheme, pair[(split + 1)..]))
            {
                connection.Dispose();
                throw new StartupException($"ZooKeeper does not accept the credentials of the scheme {scheme}.");
            }
        }

        return connection;
    }

    /// <summary>Whether a server knows the multi-read, as ZooKeeper 3.6 does. An older one hangs up.</summary>
    public static bool KnowsMultiRead(ZooKeeperConnection connection)
    {
        try
        {
            return connection.Call(OpCode.MultiRead, static body => WriteBatch(body, ["/"]), out _)
                == CoordErrorCode.Ok;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Whether to use the multi-read. See <see cref="KnowsMultiRead"/>.</summary>
    public bool UsesMultiRead { get; init; }

    /// <summary>Passes over the tree once.</summary>
    /// <returns>How many znodes were new, changed or gone.</returns>
    /// <exception cref="StartupException">Some may not be read or kept, or the source has lost writes.</exception>
    /// <exception cref="IOException">The connection broke.</exception>
    public long Pass()
    {
        long changes = mirror.Changes;
        _seen.Clear();
        _refused.Clear();
        _unreadable.Clear();
        _halves.Clear();
        mirror.PassBegins(ZxidNow());
        Walk();
        RemoveVanished();
        mirror.PassEnds(connection.LastZxid);
        return mirror.Changes - changes;
    }

    /// <summary>Ends the session.</summary>
    public void Dispose() => connection.Dispose();

    // Nothing acknowledged before this question has a higher zxid, on any server.
    private long ZxidNow()
    {
        CoordErrorCode code = connection.Call(OpCode.Sync, static body => body.WriteString("/"), out _);
        return code == CoordErrorCode.Ok
            ? connection.LastZxid
            : throw new StartupException($"ZooKeeper answers {code} to a sync.");
    }

    private void Walk()
    {
        _waiting.Enqueue("/");
        while (_waiting.Count > 0 || _sent.Count > 0 || _batch.Count > 0)
        {
            while (_sent.Count < Window && _waiting.TryDequeue(out string? next))
            {
                AskFor(next);
            }

            if (_sent.Count == 0)
            {
                _batch.ForEach(leaf => Ask(leaf, OpCode.Exists));
                _batch.Clear();
            }

            CoordErrorCode code = connection.Receive(out byte[] body);
            if (_sent.Peek().Op == OpCode.MultiRead)
            {
                TakeBatch(code, body);
                continue;
            }

            (string path, OpCode op) = _sent.Dequeue();
            if (code == CoordErrorCode.Ok)
            {
                Take(path, op, body);
            }
            else if (code == CoordErrorCode.NoAuth)
            {
                TakeRefusal(path, op);
            }
            else if (code != CoordErrorCode.NoNode)
            {
                throw new StartupException($"ZooKeeper answers {code} for {path}.");
            }
        }

        if (_unreadable.Count > 0)
        {
            throw new StartupException(
                $"There is no permission to read {_unreadable.Count} znodes, for instance "
                + $"{string.Join(", ", _unreadable.Take(MaxNamed))}. Pass credentials that can read them, such as "
                + "--auth digest:super:PASSWORD.");
        }
    }

    private void AskFor(string path)
    {
        if (!mirror.IsKnown(path, out Stat before))
        {
            Ask(path, OpCode.GetData);
            Ask(path, OpCode.GetAcl);
        }
        else if (UsesMultiRead && before.NumChildren == 0 && before.DataLength <= SmallBytes - path.Length)
        {
            AskInBatch(path);
        }
        else
        {
            Ask(path, before.NumChildren > 0 ? OpCode.GetChildren2 : OpCode.Exists);
        }
    }

    // Sends only full batches. The walk asks for the last few leaves one by one.
    private void AskInBatch(string path)
    {
        _batch.Add(path);
        if (_batch.Count == BatchZnodes)
        {
            connection.Send(OpCode.MultiRead, body => WriteBatch(body, _batch));
            _batch.ForEach(leaf => _sent.Enqueue((leaf, OpCode.MultiRead)));
            _batch.Clear();
        }
    }

    private static void WriteBatch(JuteWriter body, List<string> paths)
    {
        foreach (string path in paths)
        {
            MultiHeader.Write(body, OpCode.GetData, done: false);
            WatchedPathRequest.Write(body, path, watch: false);
        }

        MultiHeader.Write(body, OpCode.Error, done: true);
    }

    // After any error, a request for the znode alone finds out what to do.
    private void TakeBatch(CoordErrorCode code, byte[] body)
    {
        var reader = new JuteReader(body);
        for (int i = 0; i < BatchZnodes; i++)
        {
            string path = _sent.Dequeue().Path;
            if (code == CoordErrorCode.Ok && ReadResult(path, ref reader) is { } stat)
            {
                TakeStat(path, stat);
            }
            else
            {
                Ask(path, OpCode.Exists);
            }
        }
    }

    // Returns null for an error.
    private static Stat? ReadResult(string path, ref JuteReader reader)
    {
        OpCode op = MultiHeader.Read(ref reader);
        if (op == OpCode.Error)
        {
            reader.ReadInt();
            return null;
        }

        reader.ReadBuffer();
        Stat stat = reader.ReadStat();
        return op != OpCode.GetData || reader.Failed ? throw NotValid(path) : stat;
    }

    private void Ask(string path, OpCode op)
    {
        connection.Send(op, body =>
        {
            if (op == OpCode.GetAcl)
            {
                PathRequest.Write(body, path);
            }
            else
            {
                WatchedPathRequest.Write(body, path, watch: false);
            }
        });
        _sent.Enqueue((path, op));
    }

    private void Take(string path, OpCode op, byte[] body)
    {
        var reader = new JuteReader(body);
        switch (op)
        {
            case OpCode.Exists:
                Stat now = LastStat(path, ref reader);
                if (_refused.Contains(path))
                {
                    TakeRefused(path, now);
                }
                else
                {
                    TakeStat(path, now);
                }

                break;
            case OpCode.GetChildren2:
                TakeChildren(path, ref reader);
                break;
            case OpCode.GetData:
                byte[]? content = ZooKeeperTransactions.ReadData(ref reader);
                Stat stat = LastStat(path, ref reader);
                _halves[path] = (stat, content);
                if (_seen.Add(path) && stat.NumChildren > 0)
                {
                    Ask(path, OpCode.GetChildren2);
                }

                break;
            default:
                Invariant.Check(op == OpCode.GetAcl);
                TakeAcl(path, body);
                break;
        }
    }

    // Each answer ends with a stat.
    private static Stat LastStat(string path, ref JuteReader reader)
    {
        Stat stat = reader.ReadStat();
        return reader.Failed || !reader.Rest.IsEmpty ? throw NotValid(path) : stat;
    }

    private static StartupException NotValid(string path) =>
        new($"The server's answer for {path} is not valid. Check the network, and that the server is ZooKeeper.");

    private void TakeStat(string path, Stat stat)
    {
        _seen.Add(path);
        if (!mirror.IsKnown(path, out Stat before) || !LiveMirror.IsSame(before, stat))
        {
            Ask(path, OpCode.GetData);
            Ask(path, OpCode.GetAcl);
        }

        if (stat.NumChildren > 0)
        {
            Ask(path, OpCode.GetChildren2);
        }
    }

    private void TakeChildren(string path, ref JuteReader reader)
    {
        for (int count = reader.ReadCount(sizeof(int)); count > 0; count--)
        {
            string child = Encoding.UTF8.GetString(reader.ReadString());
            if (child.Length == 0 || child.Contains('/', StringComparison.Ordinal))
            {
                throw NotValid(path);
            }

            string full = path == "/" ? "/" + child : path + "/" + child;
            if (IsWanted(full) && !ZooKeeperSnapshot.IsLeftBehind(Encoding.UTF8.GetBytes(full)))
            {
                _waiting.Enqueue(full);
            }
        }

        // The stat of a znode that is read for the first time is known already.
        Stat stat = LastStat(path, ref reader);
        if (_seen.Add(path))
        {
            TakeStat(path, stat with { NumChildren = 0 });
        }

        progress.Show(_seen.Count, _seen.Count, mirror.Expected);
    }

    private bool IsWanted(string path) => IsWithin(path, top) || IsWithin(top, path);

    /// <summary>Whether a path is the top or below it.</summary>
    internal static bool IsWithin(string path, string top) => path.StartsWith(top, StringComparison.Ordinal)
        && (top == "/" || path.Length == top.Length || path[top.Length] == '/');

    // An ephemeral znode stays behind, so it need not be readable if its stat shows that it is ephemeral. But newer
    // servers hide the stat too (ZOOKEEPER-2590).
    private void TakeRefusal(string path, OpCode op)
    {
        _halves.Remove(path);
        if (op is OpCode.GetData or OpCode.GetAcl && _refused.Add(path))
        {
            Ask(path, OpCode.Exists);
        }
        else if (op is OpCode.GetChildren2 or OpCode.Exists)
        {
            _unreadable.Add(path);
        }
    }

    private void TakeRefused(string path, Stat stat)
    {
        _seen.Add(path);
        if (IsEphemeral(stat))
        {
            mirror.Put(path, stat, null, null, isWhole: true);
            mirror.HasHidden = true;
        }
        else
        {
            _unreadable.Add(path);
        }
    }

    private static bool IsEphemeral(in Stat stat) => ZooKeeperOwner.Of(stat.EphemeralOwner).Session != 0;

    private void TakeAcl(string path, byte[] body)
    {
        if (!_halves.Remove(path, out (Stat Stat, byte[]? Data) half))
        {
            return;
        }

        var reader = new JuteReader(body);
        Acl[] entries = reader.ReadAcl();
        Stat stat = LastStat(path, ref reader);
        bool isOne = stat.Aversion == half.Stat.Aversion && stat.Czxid == half.Stat.Czxid;
        byte[]? acl = body[..^StatBytes];

        // A caller that may read a list but not change it sees no digests, so they would be lost.
        if (Cli.TreeExport.IsHidden(entries))
        {
            if (!IsEphemeral(half.Stat))
            {
                _unreadable.Add(path);
                return;
            }

            acl = null;
        }

        if (!mirror.Put(path, half.Stat, half.Data, acl, isOne))
        {
            throw new StartupException($"Znode {path} cannot be imported: its path or its access control list is not "
                + "valid.");
        }
    }

    private void RemoveVanished()
    {
        // Children before their parents.
        foreach (string path in mirror.Paths.Where(path => !_seen.Contains(path)).OrderByDescending(p => p.Length))
        {
            mirror.Remove(path);
        }
    }
}
