using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Silo;

/// <summary>
/// Runs large writes on a small tree of its own. .NET optimises only code that has run often, and that code is slowest
/// while .NET profiles it. Without a rehearsal, the first large multis would delay all clients.
/// </summary>
internal sealed class Rehearsal
{
    /// <summary>The znodes that each write changes.</summary>
    public const int Znodes = 400;

    private const string Folder = "/rehearsal";
    private const long Session = 1;

    private readonly string[] _paths = [.. Enumerable.Range(0, Znodes).Select(static i => $"{Folder}/{i}")];
    private readonly Acl[] _open = [Acl.Open];
    private readonly CoordStateMachine _machine = new();
    private readonly CallerIdentities _who = new("127.0.0.1");
    private readonly ApplyResult _result = new();
    private readonly JuteWriter _body = new();
    private readonly JuteWriter _command = new();
    private long _position;

    public Rehearsal()
    {
        // With this low limit, spent watches are removed later, as after a large write.
        _machine.Watches.MaxEvents = 2 * Znodes;
        CommandCodec.WriteCreateSession(
            _command, time: 0, Session, ticket: 1, new byte[SessionTable.PasswordHashBytes], timeoutMs: 1);
        _machine.Apply(1, _command.Written, _result);
    }

    /// <summary>Creates, watches and deletes the znodes. Returns the number of watch events.</summary>
    public int RunRound()
    {
        CreateRequest.Write(_body, OpCode.Create, Folder, [], _open, flags: 0);
        Write(OpCode.Create);

        // The last operation fails, so all are undone.
        AddCreates();
        Array.ForEach(_paths, AddDelete);
        AddDelete(_paths[0]);
        WriteMulti();

        AddCreates();
        WriteMulti();
        WatchAll();
        NumberedPathRequest.Write(_body, Folder, int.MaxValue);
        Write(OpCode.RemoveRecursive);
        _machine.Watches.RemoveSome(int.MaxValue);
        return _result.Events.Count;
    }

    // Every second znode is ephemeral.
    private void AddCreates()
    {
        for (int i = 0; i < Znodes; i++)
        {
            MultiHeader.Write(_body, OpCode.Create, done: false);
            CreateRequest.Write(_body, OpCode.Create, _paths[i], "some data of a usual znode"u8, _open, flags: i % 2);
        }
    }

    private void AddDelete(string path)
    {
        MultiHeader.Write(_body, OpCode.Delete, done: false);
        NumberedPathRequest.Write(_body, path, -1);
    }

    // One request sets them all. Thousands of reads would distort .NET's profile of the read path.
    private void WatchAll()
    {
        _body.WriteLong(_machine.LastApplied);
        _body.WriteTexts(_paths);
        _body.WriteTexts([]);
        _body.WriteTexts([]);
        _machine.Read(OpCode.SetWatches, _body.Written, Session, _who, new JuteWriter());
        _body.Clear();
    }

    private void WriteMulti()
    {
        MultiHeader.Write(_body, OpCode.Error, done: true);
        Write(OpCode.Multi);
    }

    private void Write(OpCode op)
    {
        _command.Clear();
        CommandCodec.WriteRequest(
            _command, CommandOptions.None, time: 0, Session, generation: 1, ++_position, op, _who.Encoded,
            _body.Written);
        _machine.Apply(_machine.LastApplied + 1, _command.Written, _result);
        _body.Clear();
    }
}
