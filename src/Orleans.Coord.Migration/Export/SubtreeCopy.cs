using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Export;

/// <summary>
/// Creates znodes in a running ZooKeeper. They get the given data and access control lists, and their versions begin
/// again. Existing znodes with the same data stay as they are.
/// </summary>
internal sealed class SubtreeCopy(ZooKeeperConnection target, string top, bool overwrites)
{
    private const int Window = 256;
    private const int MaxNamed = 5;
    private const int AnyVersion = -1;

    // ZooKeeper's create modes.
    private const int Persistent = 0;
    private const int Container = 4;
    private const int PersistentWithTtl = 5;

    private readonly Queue<(byte[] Path, byte[]? Data)> _sent = new();
    private readonly List<(byte[] Path, byte[]? Data)> _present = [];
    private readonly List<string> _others = [];

    /// <summary>Znodes that were created.</summary>
    public long Created { get; private set; }

    /// <summary>Znodes that existed already.</summary>
    public long Present { get; private set; }

    /// <summary>Znodes whose data was replaced.</summary>
    public long Overwritten { get; private set; }

    /// <summary>Copies the znodes at and below the top, and creates missing ones above it.</summary>
    /// <exception cref="StartupException">One cannot be created, or exists with other data.</exception>
    public void Run(TreeImport tree)
    {
        tree.Visit(Send);
        while (_sent.Count > 0)
        {
            ReceiveCreated();
        }

        foreach ((byte[] path, byte[]? data) in _present)
        {
            Compare(path, data);
        }

        if (_others.Count > 0)
        {
            throw new StartupException(
                $"{_others.Count} znodes exist already with other data, for instance "
                + $"{string.Join(", ", _others.Take(MaxNamed))}; {Created} others were created. Delete the existing "
                + "ones, or replace their data with --overwrite.");
        }
    }

    private static string Text(byte[] path) => Encoding.UTF8.GetString(path);

    private static bool IsSystem(ReadOnlySpan<byte> path) =>
        path.Length == 1 || path.SequenceEqual("/zookeeper"u8) || path.StartsWith("/zookeeper/"u8);

    private void Send(in VisitedZnode znode)
    {
        ZooKeeperOwner owner = znode.Owner;
        if (IsSystem(znode.Path) || owner.Session != 0)
        {
            return;
        }

        byte[] path = znode.Path.ToArray();
        byte[]? data = znode.Data;
        byte[] acl = znode.Acl.ToArray();
        (OpCode op, int mode) = owner switch
        {
            { IsContainer: true } => (OpCode.CreateContainer, Container),
            { TtlMs: > 0 } => (OpCode.CreateTtl, PersistentWithTtl),
            _ => (OpCode.Create, Persistent),
        };
        target.Send(op, body =>
        {
            new CreateRequest
            {
                Op = op,
                Path = path,
                Data = data,
                DataIsNull = data is null,
                Acl = acl,
                Flags = mode,
                TtlMs = owner.TtlMs,
            }.Write(body);
        });
        _sent.Enqueue((path, data));
        if (_sent.Count == Window)
        {
            ReceiveCreated();
        }
    }

    private void ReceiveCreated()
    {
        (byte[] path, byte[]? data) = _sent.Dequeue();
        switch (target.Receive(out _))
        {
            case CoordErrorCode.Ok:
                Created++;
                break;
            case CoordErrorCode.NodeExists:
                Present++;
                _present.Add((path, data));
                break;
            case var code:
                throw new StartupException($"ZooKeeper answers {code} to the creation of {Text(path)}.");
        }
    }

    // The znodes above the top are not part of the copy.
    private void Compare(byte[] path, byte[]? data)
    {
        string text = Text(path);
        bool isBelow = top == "/" || text == top || text.StartsWith(top + "/", StringComparison.Ordinal);
        if (!isBelow)
        {
            return;
        }

        CoordErrorCode code = target.Call(
            OpCode.GetData, body => new WatchedPathRequest { Path = path }.Write(body), out byte[] reply);
        var reader = new JuteReader(reply);
        ReadOnlySpan<byte> present = reader.ReadBuffer();
        if (code == CoordErrorCode.Ok && present.SequenceEqual(data))
        {
            return;
        }

        if (!overwrites)
        {
            _others.Add(text);
            return;
        }

        code = target.Call(
            OpCode.SetData,
            body =>
            {
                new SetDataRequest { Path = path, Data = data, DataIsNull = data is null, Version = AnyVersion }
                    .Write(body);
            },
            out _);
        Overwritten++;
        if (code != CoordErrorCode.Ok)
        {
            throw new StartupException($"ZooKeeper answers {code} to the data of {text}.");
        }
    }
}
