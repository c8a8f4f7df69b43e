using System.Globalization;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Wal;

/// <summary>
/// Remembers, durably, what each other member has said about its data. File <c>PEERS</c> contains the incarnation of
/// each member when it first connected. File <c>SHOWN</c> contains how often its directory had been opened when it last
/// connected, the run, and its newest committed entry. A wiped disk has another incarnation, and an old copy has less.
/// Both are refused, so neither can vote without what its member has acknowledged. Any thread may call this. Only
/// <see cref="Judge"/>, <see cref="NoteAnswer"/> and <see cref="Save"/> wait for the disk.
/// </summary>
public sealed class PeerRegistry
{
    private readonly string _directory;
    private readonly IDisk _disk;

    // Held while a file is written. The other lock is never held then, because the replica's turn needs it.
    private readonly Lock _writing = new();
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ReplicaId, PeerIdentity> _known = [];
    private readonly HashSet<ReplicaId> _onlyShown = [];
    private volatile ReplicaId[] _refusedBy;
    private ReplicaId[] _savedRefusals;
    private bool _changed;

    // The highest tenure that was shown under each id, and how often one has risen.
    private readonly ushort[] _heard = new ushort[byte.MaxValue + 1];
    private volatile int _tenuresHeard;
    private volatile EnsembleConfig _listed = EnsembleConfig.None;

    /// <summary>Reads what an owned data directory remembers.</summary>
    /// <exception cref="StorageException">A file cannot be read.</exception>
    public PeerRegistry(string directory, IDisk disk)
    {
        _directory = directory;
        _disk = disk;
        ReadLines(FileNames.Peers, words =>
            words is [_, string incarnation] && TryHex(incarnation, out ulong first)
            && _known.TryAdd(IdOf(words), new PeerIdentity(first, 0, 0, 0)));
        ReadLines(FileNames.Shown, words =>
            words is [_, string generation, string run, string index]
            && TryNumber(generation, out long opened) && TryHex(run, out ulong drawn) && TryNumber(index, out long last)
            && (_known.TryGetValue(IdOf(words), out PeerIdentity known)
                ? Set(IdOf(words), new PeerIdentity(known.Incarnation, opened, drawn, last))
                : _onlyShown.Add(IdOf(words))));
        var refusedBy = new SortedSet<ReplicaId>();
        ReadLines(FileNames.Refused, words => words is [_] && refusedBy.Add(IdOf(words)));
        _refusedBy = _savedRefusals = [.. refusedBy];
    }

    /// <summary>The members that take this directory for an old copy. File <c>REFUSED</c> lists them.</summary>
    public IReadOnlyList<ReplicaId> RefusedBy => _refusedBy;

    /// <summary>Bugs to plant; for tests only.</summary>
    internal WalFaults Faults { get; init; }

    /// <summary>Rises whenever <see cref="HeardTenure"/> changes.</summary>
    internal int TenuresHeard => _tenuresHeard;

    /// <summary>The highest tenure in which a holder of an id has greeted.</summary>
    internal ushort HeardTenure(ReplicaId member) => Volatile.Read(ref _heard[member.Value]);

    /// <summary>A member greets, whether or not it will be judged. This is not written.</summary>
    internal void Hear(ReplicaId member, ulong incarnation)
    {
        if (Tenures.Shown(incarnation) is var tenure && tenure > HeardTenure(member))
        {
            lock (_gate)
            {
                _heard[member.Value] = Math.Max(tenure, _heard[member.Value]);
                _tenuresHeard++;
            }
        }
    }

    /// <summary>From now on, holders before those that a configuration names are refused.</summary>
    internal void Follow(EnsembleConfig listed) => _listed = listed;

    /// <summary>What is remembered about a member; null if it has never connected.</summary>
    public PeerIdentity? Find(ReplicaId member)
    {
        lock (_gate)
        {
            return _known.TryGetValue(member, out PeerIdentity known) ? known : null;
        }
    }

    /// <summary>Whether a member was ever welcome. One of the two files is enough to know that.</summary>
    public bool Knows(ReplicaId member) => _onlyShown.Contains(member) || Find(member) is not null;

    /// <summary>Judges what a member says about its data, and remembers it if the member is welcome.</summary>
    /// <exception cref="StorageException">It cannot be remembered.</exception>
    public PeerJudgement Judge(ReplicaId member, in PeerIdentity shown)
    {
        lock (_writing)
        {
            ushort tenure = Tenures.Shown(shown.Incarnation);
            if (tenure < _listed.TenureOf(member))
            {
                return PeerJudgement.OtherData;
            }

            if (Find(member) is { } former && Tenures.Shown(former.Incarnation) < tenure
                && !(Plants.Built && Faults.HasFlag(WalFaults.KeepFormerHolder)))
            {
                Forget(member, former);
            }

            bool isMet;
            PeerIdentity known;
            PeerIdentity next;
            lock (_gate)
            {
                isMet = _known.TryGetValue(member, out known);
                if (isMet && known.Incarnation != shown.Incarnation)
                {
                    return PeerJudgement.OtherData;
                }

                bool trusts = Plants.Built && (Faults & WalFaults.TrustOldCopy) != 0;
                if (isMet && !trusts && IsOlder(shown, known))
                {
                    return LacksEntries(shown, known) ? PeerJudgement.LostEntries : PeerJudgement.OldCopy;
                }

                // A leader may truncate the end of the member's log, so only committed entries count.
                next = isMet && shown.Generation == 0 ? known : shown with { LastIndex = known.LastIndex };
                _known[member] = next;
            }

            if (!isMet || next != known)
            {
                Remember(member, next, isMet ? known : null);
            }

            return PeerJudgement.Welcome;
        }
    }

    /// <summary>
    /// A member has committed entries durably up to an index. This is remembered at once, and durably with the next
    /// <see cref="Save"/>. Members that have never connected are ignored.
    /// </summary>
    public void Committed(ReplicaId member, long index)
    {
        lock (_gate)
        {
            if (_known.TryGetValue(member, out PeerIdentity known) && index > known.LastIndex)
            {
                Volatile.Write(ref _changed, Set(member, known with { LastIndex = index }));
            }
        }
    }

    /// <summary>Whether <see cref="Save"/> has something to write.</summary>
    internal bool IsChanged => Volatile.Read(ref _changed);

    /// <summary>Remembers durably that another member has refused this one as an old copy, or welcomed it.</summary>
    /// <exception cref="StorageException">It cannot be written. <see cref="RefusedBy"/> has changed anyway.</exception>
    public void NoteAnswer(ReplicaId member, bool isRefused)
    {
        lock (_writing)
        {
            ReplicaId[] all = _refusedBy = [.. isRefused ? _refusedBy.Union([member]) : _refusedBy.Except([member])];
            if (!all.SequenceEqual(_savedRefusals))
            {
                TextFile.Write(_disk, _directory, FileNames.Refused, string.Concat(all.Select(id => $"{id.Value}\n")));
                _savedRefusals = all;
            }
        }
    }

    /// <summary>Writes what is new, if anything is. Waits for the disk.</summary>
    /// <exception cref="StorageException">It cannot be written.</exception>
    public void Save()
    {
        lock (_writing)
        {
            if (Volatile.Read(ref _changed))
            {
                WriteShown();
            }
        }
    }

    // A directory that was opened again has a higher number. The same number means the same run.
    private static bool IsOlder(in PeerIdentity shown, in PeerIdentity known) =>
        shown.Generation != 0
        && (shown.Generation < known.Generation
            || (shown.Run != 0 && known.Run != 0 && shown.Run != known.Run && shown.Generation == known.Generation)
            || LacksEntries(shown, known));

    // A member that does not name its run says nothing about its log either.
    private static bool LacksEntries(in PeerIdentity shown, in PeerIdentity known) =>
        shown.Run != 0 && shown.LastIndex < known.LastIndex;

    private static bool TryHex(string word, out ulong value) =>
        ulong.TryParse(word, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value);

    private static bool TryNumber(string word, out long value) =>
        long.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out value);

    private static ReplicaId IdOf(string[] words) => new(
        byte.TryParse(words[0], NumberStyles.None, CultureInfo.InvariantCulture, out byte id) ? id : (byte)0);

    private bool Set(ReplicaId member, in PeerIdentity identity)
    {
        _known[member] = identity;
        return true;
    }

    private void ReadLines(string file, Func<string[], bool> take)
    {
        string text = TextFile.Read(_disk, _directory, file) ?? "";
        foreach (string line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] words = line.Split(' ');
            if (IdOf(words) == ReplicaId.None || !take(words))
            {
                throw Refusal.Damaged(Path.Combine(_directory, file), $"it contains the line '{line}'");
            }
        }
    }

    // PEERS goes last. After a crash, what the former holder has shown must not be held against the new one.
    private void Forget(ReplicaId member, in PeerIdentity former)
    {
        NoteAnswer(member, isRefused: false);
        lock (_gate)
        {
            _known.Remove(member);
        }

        try
        {
            WriteShown();
        }
        catch
        {
            lock (_gate)
            {
                _known[member] = former;
            }

            throw;
        }
    }

    private void Remember(ReplicaId member, in PeerIdentity next, PeerIdentity? before)
    {
        try
        {
            if (before is null)
            {
                WritePeers();
            }

            if (next.Generation != 0)
            {
                WriteShown();
            }
        }
        catch
        {
            // It is not durable, so the next attempt must not find it known.
            lock (_gate)
            {
                _known.Remove(member);
                if (before is { } known)
                {
                    _known.Add(member, known);
                }
            }

            throw;
        }
    }

    private void WritePeers() => Write(FileNames.Peers, (id, known) => string.Create(
        CultureInfo.InvariantCulture, $"{id} {known.Incarnation:x16}\n"));

    private void WriteShown()
    {
        // Before the text is made, because more may change while it is written.
        Volatile.Write(ref _changed, false);
        try
        {
            Write(FileNames.Shown, (id, known) => string.Create(
                CultureInfo.InvariantCulture, $"{id} {known.Generation} {known.Run:x16} {known.LastIndex}\n"));
        }
        catch
        {
            Volatile.Write(ref _changed, true);
            throw;
        }
    }

    private void Write(string file, Func<byte, PeerIdentity, string> line)
    {
        string text;
        lock (_gate)
        {
            text = string.Concat(_known.Select(known => line(known.Key.Value, known.Value)));
        }

        TextFile.Write(_disk, _directory, file, text);
    }
}
