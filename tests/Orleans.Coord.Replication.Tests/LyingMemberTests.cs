using System.Buffers;
using System.Buffers.Binary;
using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>
/// A member that has the ensemble's key and lies. It sends real messages with other terms, indexes, entries and
/// answers. It may cost the group its leader or its data, because Raft trusts its members. But no other member ends,
/// except one that sees a committed entry contradicted, and each can start again.
/// </summary>
public sealed class LyingMemberTests
{
    private const long Huge = (long.MaxValue / 2) - 1;

    private readonly List<byte[]> _samples = [];
    private SplitMix64 _random = null!;
    private TestMember _liar = null!;
    private TestMember _target = null!;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Whatever_it_says_no_other_member_ends(ulong seed)
    {
        _random = new SplitMix64(seed);
        for (int life = 0; life < 25; life++)
        {
            TestGroup group = Begin(seed + (ulong)(100 * life));
            try
            {
                for (int i = 0; i < 200; i++)
                {
                    _target = group.Members[_random.Below(2)];
                    _target.Turn(replica =>
                    {
                        // Messages that arrive together share a turn.
                        for (int lies = 1 + _random.Below(4); lies > 0; lies--)
                        {
                            replica.PeerMessage(_liar.Id, Lie());
                        }
                    });
                    group.Run(_random.Below(6));
                }
            }
            catch (DivergenceException)
            {
                // It was lied to about what is committed, or about the others' states. It says so and stops.
            }

            foreach (TestMember member in group.Members)
            {
                member.Crash();
                member.Start();
            }
        }
    }

    // A group that has sent every kind of message: writes, reads, votes, a snapshot and what sessions need.
    private TestGroup Begin(ulong seed)
    {
        var group = new TestGroup(3, seed, TestSilo.DefaultOptions with { SnapshotLogBytes = 500 });
        group.Loses = (_, _, bytes) =>
        {
            _samples.Add(bytes);
            return false;
        };
        TestMember leader = group.StartAll();
        TestMember far = group.Follower(leader);
        far.Crash();
        TestClient client = group.Join(leader);
        for (int i = 0; i < 20; i++)
        {
            client.AddCreate($"/{i}", new string('x', 100));
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        }

        far.Start();
        group.RunUntil(() => far.Replica.CanServe, "the third to be back");
        _samples.RemoveRange(0, Math.Max(0, _samples.Count - 3000));
        group.Loses = null;
        _liar = group.Members[2];
        return group;
    }

    private byte[] Lie()
    {
        byte[] envelope = [.. _samples[_random.Below(_samples.Count)]];
        if (envelope[0] != (byte)EnvelopeKind.Raft)
        {
            return Changed(envelope);
        }

        Assert.True(MessageCodec.TryRead(envelope.AsMemory(2), out Message? message));
        var body = new ArrayBufferWriter<byte>();
        body.Write(envelope.AsSpan(0, 2));
        MessageCodec.Write(Changed(message), body);
        return body.WrittenSpan.ToArray();
    }

    // What is no message of the consensus consists mostly of numbers with eight bytes.
    private byte[] Changed(byte[] envelope)
    {
        for (int changes = _random.Below(3); changes > 0 && envelope.Length >= 10; changes--)
        {
            int at = 2 + _random.Below(envelope.Length - 9);
            BinaryPrimitives.WriteInt64BigEndian(envelope.AsSpan(at), _random.Below(4) switch
            {
                0 => 0,
                1 => -1,
                2 => Huge,
                _ => _target.Replica.Machine.LastApplied,
            });
        }

        return envelope;
    }

    private Message Changed(Message message)
    {
        message = message with { From = _liar.Id, To = _target.Id, Term = AnyTerm() };
        return message switch
        {
            RequestVote m => m with { LastLogIndex = Any(m.LastLogIndex), IsTransfer = AnyFlag() },
            RequestVoteResponse m => m with { Granted = AnyFlag() },
            PreVote m => m with { LastLogIndex = Any(m.LastLogIndex) },
            PreVoteResponse m => m with { Granted = AnyFlag() },
            Append m => Changed(m),
            AppendResponse m => m with
            {
                Success = AnyFlag(), Index = Any(m.Index), HintIndex = Any(m.HintIndex), HintTerm = AnyTerm(),
            },
            Heartbeat m => m with { LeaderCommit = Any(m.LeaderCommit), ReadRound = Any(m.ReadRound) },
            HeartbeatResponse m => m with { ReadRound = Any(m.ReadRound) },
            InstallSnapshot m => Changed(m),
            InstallSnapshotResponse m => m with { Index = Any(m.Index), NextOffset = Any(m.NextOffset) },
            ReadIndexResponse m => m with { Index = m.Index is { } index ? Any(index) : null },
            _ => message,
        };
    }

    private Append Changed(Append append)
    {
        LogIndex previous = Any(append.PrevLogIndex);
        Term term = append.PrevLogTerm > append.Term ? append.Term : append.PrevLogTerm;
        Entry[] entries = append.Entries.ToArray();
        for (int i = 0; i < entries.Length; i++)
        {
            term = _random.Below(4) == 0 ? append.Term : term;
            entries[i] = entries[i] with { Index = previous + i + 1, Term = term };
        }

        if (_random.Below(8) == 0)
        {
            ReplicaId[] voters =
                [.. Enumerable.Range(1, 4).Where(_ => AnyFlag()).Select(id => new ReplicaId((byte)id))];
            entries =
            [
                .. entries,
                new Entry(
                    previous + entries.Length + 1, append.Term, EntryKind.Configuration,
                    QuorumConfig.Create(voters.Length > 0 ? voters : [_liar.Id]).Encode()),
            ];
        }

        return append with
        {
            PrevLogIndex = previous, PrevLogTerm = entries.Length > 0 ? append.PrevLogTerm : term,
            LeaderCommit = Any(append.LeaderCommit), Entries = entries,
        };
    }

    private InstallSnapshot Changed(InstallSnapshot install) => install with
    {
        Snapshot = _random.Below(2) == 0 ? install.Snapshot : install.Snapshot with
        {
            Index = Any(install.Snapshot.Index),
            Term = install.Snapshot.Term > install.Term ? install.Term : install.Snapshot.Term,
        },
        Offset = _random.Below(2) == 0 ? install.Offset : Any(install.Offset),
        Done = _random.Below(4) == 0 ? AnyFlag() : install.Done,
    };

    private bool AnyFlag() => _random.Below(2) == 0;

    // Mostly the present one: others say no more than that there was an election.
    private Term AnyTerm()
    {
        Term now = _target.Replica.Raft.Term;
        return _random.Below(16) switch
        {
            0 => now.Next,
            1 => new Term(Math.Max(0, now.Value - 1)),
            _ => now,
        };
    }

    private LogIndex Any(LogIndex index) => new(Any(index.Value));

    private long Any(long number) => _random.Below(10) switch
    {
        0 => Huge,
        1 => 0,
        2 => _target.Replica.Raft.Log.LastIndex.Value,
        3 => _target.Replica.Raft.Log.LastIndex.Value + 1,
        4 => _target.Replica.Raft.Log.Commit.Value,
        5 => _target.Replica.Raft.Log.Commit.Value + 1,
        6 => Math.Max(0, number - 1),
        7 => number + 1,
        _ => number,
    };
}
