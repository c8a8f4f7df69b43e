using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Requests;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// The notes that members send each other about elections, the leader's part of traces, and their settings.
/// A note's first byte says which. Only the replica's turns use it.
/// </summary>
/// <param name="elections">Measures and remembers elections.</param>
/// <param name="witness">Makes traces.</param>
/// <param name="settings">Compares the members' settings.</param>
internal sealed class MemberNotes(ElectionWatch elections, RequestWitness witness, PeerSettings settings) : IMemberNotes
{
    private const byte Elections = 1;
    private const byte Traces = 2;
    private const byte Settings = 3;
    private const byte Addresses = 4;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Greeting => Of(Elections, elections.Greeting);

    /// <inheritdoc/>
    public bool Take(ReplicaId from, ReadOnlySpan<byte> note) => !note.IsEmpty && note[0] switch
    {
        Elections => elections.Take(note[1..]),
        Traces => witness.TakeTraces(note[1..]),
        Settings => settings.Take(from, note[1..]),
        Addresses => settings.TakeAddresses?.Invoke(from, note[1..].ToArray()) ?? true,
        // A newer version may send other kinds of notes.
        _ => true,
    };

    /// <summary>Tells the other members which addresses this one's settings have.</summary>
    public static void SendAddresses(Replica replica, byte[] note) => Send(replica, Addresses, note);

    /// <summary>Sends the news of a turn to the other members. Call it after the turn.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="begun">When the turn began, in ticks of <see cref="System.Diagnostics.Stopwatch"/>.</param>
    public void AfterTurn(Replica replica, long begun)
    {
        Send(replica, Elections, elections.AfterTurn(replica.Raft, begun));
        Send(replica, Traces, witness.EndTurn(replica.Raft));
        if (!replica.IsAlone && settings.NoteIfDue(replica.Raft.Id, replica.Now.MonotonicMs) is { IsEmpty: false } note)
        {
            Send(replica, Settings, note);
            replica.Raft.BeatEvery(settings.HeartbeatTicks(replica.Raft.Configuration));
        }
    }

    private static void Send(Replica replica, byte kind, ReadOnlyMemory<byte> news)
    {
        if (!news.IsEmpty)
        {
            replica.SendNote(Of(kind, news).Span);
        }
    }

    private static ReadOnlyMemory<byte> Of(byte kind, ReadOnlyMemory<byte> what) =>
        what.IsEmpty ? what : (byte[])[kind, .. what.Span];
}
