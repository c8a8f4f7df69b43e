using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Whether only one member knows a client's session. Some clients only read for a while. Their session stays with the
/// member that gave it until their first write makes it known to all. From the answer to that write on, it must move
/// like any other.
/// </summary>
internal sealed class ClientLocality
{
    private readonly SimClient _client;
    private readonly bool _readsFirst;
    private long _writesFromUs;
    private SimProcess? _home;
    private CoordStateMachine? _homeState;
    private long _homeConfigZxid;

    public ClientLocality(SimClient client)
    {
        _client = client;
        _readsFirst = client.World.Options.LocalSessions && client.Operator is null && client.Extras.OneIn(2);
    }

    /// <summary>Whether a write of its session was answered, so that all members must know the session.</summary>
    public bool IsKnownToAll { get; private set; }

    /// <summary>Whether its member may be the only one to know its session.</summary>
    public bool MayBeLocal => _client.World.Options.LocalSessions && !IsKnownToAll;

    /// <summary>Whether that member has ended since, so that the session may be lost.</summary>
    public bool IsLost => MayBeLocal && _home is { IsAlive: false };

    /// <summary>Whether that member, in the life in which it gave the session, must still know it.</summary>
    public bool MustBeKnownTo(SimProcess process) =>
        process == _home && _client.Believes && !_client.SaidGoodbye && !IsEndedBySnapshot(process.Replica.Machine);

    private bool OnlyReads => _client.NowUs < _writesFromUs && !_client.World.IsHealed;

    /// <summary>The client has a new session.</summary>
    public void Begin(SimProcess process)
    {
        _home = process;
        (_homeState, _homeConfigZxid) = (process.Replica.Machine, process.Replica.Machine.ConfigZxid);
        IsKnownToAll = false;
        _writesFromUs = _client.NowUs + (_readsFirst ? _client.Extras.Below(_client.TimeoutMs * 1000) : 0);
        if (!OnlyReads)
        {
            MakeFolders();
        }
    }

    /// <summary>Only reads for a while. If it returns true, that is all the client does for now.</summary>
    public bool Work()
    {
        if (_writesFromUs == 0)
        {
            return false;
        }

        if (OnlyReads)
        {
            bool children = _client.Extras.OneIn(3);
            string path = children ? SimClient.Folder : "/r" + _client.Extras.Below(_client.World.Options.Registers);
            OpCode op = children ? OpCode.GetChildren2 : _client.Extras.Pick(OpCode.GetData, OpCode.Exists);
            bool watch = _client.Extras.OneIn(3);
            _client.Send(op, RequestBody.Read(path, watch), path, watch: watch);
            return true;
        }

        MakeFolders();
        return false;
    }

    /// <summary>A request was answered.</summary>
    public void OnAnswered(SimRequest request, CoordErrorCode code) =>
        IsKnownToAll |= request.IsWrite && code != CoordErrorCode.SystemError;

    // A member that installs a snapshot never sees the entries before it. They may have ended a session whose first
    // write was under way, or restored the tree, which looks like a change of members. So it ends such local sessions.
    private bool IsEndedBySnapshot(CoordStateMachine state) =>
        state != _homeState && (_writesFromUs == 0 || state.ConfigZxid != _homeConfigZxid);

    private void MakeFolders()
    {
        _writesFromUs = 0;
        _client.Send(OpCode.Create, RequestBody.Create(SimClient.Folder, ""), SimClient.Folder);
        _client.Send(OpCode.Create, RequestBody.Create(ClientLock.Folder, ""), ClientLock.Folder);
    }
}
