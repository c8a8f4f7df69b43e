using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Requests;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>Notes of other members, with damage that no checksum shows.</summary>
public sealed class DecoderFuzzTests
{
    private const int Rounds = 3_000;

    private readonly SplitMix64 _random = new(13);

    [Fact]
    public void A_damaged_note_is_taken_or_refused_and_what_was_taken_can_be_passed_on()
    {
        var election = new ElectionReport(DateTimeOffset.UnixEpoch.AddYears(56), 7, 1, 2, IsOwn: true)
        {
            LeaderElection = TimeSpan.FromMilliseconds(250),
            Propagation = TimeSpan.FromMilliseconds(30),
        };
        var traces = new LeaderTraces();
        traces.Add(5, default);
        var peers = new PeerSettings(new(), NullLogger.Instance);
        var from = new ReplicaId(2);
        byte[][] whole =
        [
            [1, .. ElectionNote.Write([election, election with { Term = 8 }])], [2, .. traces.TakeNews().Span],
            [3, .. peers.NoteIfDue(from, 0).Span],
        ];
        var notes = new MemberNotes(new ElectionWatch(), new RequestWitness(null, null), peers);
        Assert.All(whole, note => Assert.True(notes.Take(from, note)));

        int taken = Enumerable.Range(0, Rounds).Count(i => notes.Take(from, Corpus.Damage(_random, whole[i % 3])));
        Assert.InRange(taken, Rounds / 10, Rounds * 9 / 10);
        var next = new MemberNotes(new ElectionWatch(), new RequestWitness(null, null), peers);
        Assert.True(next.Take(from, notes.Greeting.Span));
    }
}
