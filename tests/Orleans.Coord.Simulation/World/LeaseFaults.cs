using Orleans.Coord.Consensus;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Faults that aim at the rules on which locks rest: a ping is answered only with a quorum, and a disconnect grace
/// ends only the session of a connection that the client's side has closed.
/// </summary>
internal sealed class LeaseFaults(SimWorld world)
{
    /// <summary>Lower seeds have none of these faults, so that those kept as tests still run as they did.</summary>
    public const ulong FirstSeed = 2_000_001;

    // From the end of a grace until the expiry is applied, in a group at rest.
    private const int ExpiryMs = 400;

    // Faults that leave the majority able to end sessions.
    private const Faults Mild = Faults.Delay | Faults.Duplicate | Faults.Drift | Faults.WallClock;

    private readonly SplitMix64 _random = new(world.Seed ^ 0x1EA5E);

    /// <summary>Adds these faults to a seed's options.</summary>
    public static SimOptions Add(SimOptions drawn, ulong seed) =>
        seed < FirstSeed || drawn.Hostiles > 0 ? drawn
        : drawn.Members == 1 || seed % 4 != 0 ? drawn with { AimsAtLeases = true }
        : drawn with
        {
            AimsAtLeases = true,
            StrandsClients = true,
            Faults = drawn.Faults & Mild,
            DropPercent = 0,
            UnsafeMs = 6000,
        };

    public void Begin() => world.Time.After(
        _random.Between(1000, 2000) * 1000L, world.Options.StrandsClients ? Strand : BreakConnection);

    /// <summary>In a group at rest, the session of a client that is killed ends right after its grace.</summary>
    public void CrashOneClient()
    {
        // Its lease has at least two thirds of the time-out left, and must not be what ends it.
        SimClient? client = world.Clients.FirstOrDefault(one => one.Grace.IsSet && one.Locality.IsKnownToAll
            && one.Grace.Ms + ExpiryMs < one.TimeoutMs * 2 / 3 && !one.Grace.IsDeceived && one.Connection!.IsWhole
            // A member that was removed a moment ago has closed the connection, and the client does not know yet.
            && !world.Model.Ensemble.WasRemoved(one.Connection.MemberId));
        if (client is not null)
        {
            client.Crash();
            world.Time.RunUntil(
                client.Grace.Ms + ExpiryMs, $"the end of client {client.Id}'s session after its grace",
                () => world.Model.HasEnded(client.SessionId));
        }
    }

    // A minority and its clients reach only each other, until the majority has ended those clients' sessions. Random
    // faults seldom do that, because a client nearly always finds another member in time.
    private void Strand()
    {
        SimMember? leader = world.Members.Find(member => member.Process is { Replica.Raft.Role: RaftRole.Leader });
        int[] serving = [.. world.Clients.Select(client => client.Connection?.MemberId).OfType<int>()];
        if (leader is null || serving.Length == 0)
        {
            world.Time.After(100_000, world.IsHealed ? static () => { } : Strand);
            return;
        }

        HashSet<int> members = world.Options.Members > 3 ? [leader.Id, _random.PickOf(serving)]
            : serving.Contains(leader.Id) ? [leader.Id] : [_random.PickOf(serving)];
        if (!_random.OneIn(4))
        {
            // A member does not count the time in which it stood still. So a leader wakes after the others have
            // replaced it, and believes for a while that it still leads.
            long pauseUs = _random.Between(600, 1000) * 1000L;
            world.Members.FindAll(member => members.Contains(member.Id)).ForEach(member => member.PauseFor(pauseUs));
        }

        IEnumerable<SimClient> clients = world.Clients.Where(one => members.Contains(one.Connection?.MemberId ?? 0));
        world.Network.Strand(members, [.. clients.Select(client => client.Id)]);
        world.Trace.Add(world.NowUs, TraceKind.Fault, members.Min(), members.Max(), 0, "stranded with its clients");
    }

    private void BreakConnection()
    {
        if (world.IsHealed)
        {
            return;
        }

        world.Time.After(_random.Below(600_000), BreakConnection);
        SimClient client = _random.PickOf(world.Clients);
        if (client.Connection is not { HasPeer: true } connection)
        {
            return;
        }

        int how = _random.Below(8);
        world.Trace.Add(world.NowUs, TraceKind.Fault, 100 + client.Id, how, 0, "its connection breaks");
        switch (how)
        {
            case 0:
                client.Grace.Deceive();
                connection.ResetAtMember();
                break;
            case 1:
                connection.ResetAtClient(0);
                break;
            case 2:
                connection.DropAtMember();
                break;
            case 3:
                StopPort(client, connection);
                break;
            case 4 when client.Operator is null && world.Clients.Count(one => one.IsSilent) < world.Clients.Count / 3:
                client.Crash();
                break;
            default:
                ResetBoth(client, connection);
                break;
        }
    }

    // As a silo that stops: it tells the replica first, and the connection ends a little later.
    private void StopPort(SimClient client, SimConnection connection)
    {
        connection.Process.Post(replica =>
        {
            replica.Reachable(false);
            replica.Reachable(true);
        });
        world.Time.After(_random.Below(50_000), () => ResetBoth(client, connection));
    }

    // The reset may reach the client up to a quarter of its grace later than the member.
    private void ResetBoth(SimClient client, SimConnection connection)
    {
        connection.ResetAtMember();
        connection.ResetAtClient(_random.Below(1 + (client.Grace.Ms * 1000 / 4)));
    }
}
