using System.Runtime.InteropServices;

namespace Orleans.Coord.Consensus;

/// <summary>
/// The log as Raft sees it. The newest entries are in memory, and older ones are read back from the durable store.
/// Before <see cref="BaseIndex"/> there is only a snapshot. Only the owning <see cref="RaftNode"/> changes entries.
/// </summary>
public sealed class RaftLog
{
    private const int EntryOverheadBytes = 40;
    private const int RestoreBatchBytes = 1024 * 1024;
    private const int LeastWindow = 256;
    private const int MostSpareWindow = 16 * 1024;

    private readonly TermRuns _terms = new();
    private readonly EntryReader _reader;
    private readonly List<Entry> _readBack = [];
    private Entry[] _window = new Entry[LeastWindow];
    private int _head;
    private int _count;

    internal RaftLog(EntryReader reader) => _reader = reader;

    /// <summary>The newest entry that cannot be read any more; its term is still known.</summary>
    public LogIndex BaseIndex => _terms.Base;

    /// <summary>The newest entry, whether durable or not.</summary>
    public LogIndex LastIndex => _terms.Last;

    /// <summary>The newest entry's term.</summary>
    public Term LastTerm => _terms.LastTerm;

    /// <summary>The highest entry known to be committed.</summary>
    public LogIndex Commit { get; private set; }

    /// <summary>The highest entry that the state machine has applied.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>The highest entry known to be durable here.</summary>
    public LogIndex Stable { get; private set; }

    /// <summary>The highest entry handed out to be written.</summary>
    public LogIndex HandedOut { get; private set; }

    /// <summary>About how many bytes the entries in memory take.</summary>
    public long WindowBytes { get; private set; }

    /// <summary>The oldest entry in memory; one above <see cref="LastIndex"/> if there is none.</summary>
    public LogIndex WindowFirst => LastIndex - _count + 1;

    /// <summary>
    /// An entry's term, unless it lies before <see cref="BaseIndex"/> or after <see cref="LastIndex"/>.
    /// </summary>
    public bool TryGetTerm(LogIndex index, out Term term) => _terms.TryGet(index, out term);

    /// <summary>
    /// The entries from <paramref name="from"/> on, up to <paramref name="to"/> and about <paramref name="maxBytes"/>
    /// of payload, but at least one. Entries in memory are not copied; older ones are read from the store. The span is
    /// valid until the next call on the node.
    /// </summary>
    public ReadOnlySpan<Entry> Read(LogIndex from, LogIndex to, int maxBytes)
    {
        Invariant.Check(from > BaseIndex);
        Invariant.Check(from <= to && to <= LastIndex);
        if (from < WindowFirst)
        {
            return ReadBack(from, LogIndex.Min(to, WindowFirst - 1), maxBytes);
        }

        ReadOnlySpan<Entry> window = Window(from, to);
        int bytes = window[0].Payload.Length;
        int count = 1;
        while (count < window.Length && bytes + window[count].Payload.Length <= maxBytes)
        {
            bytes += window[count].Payload.Length;
            count++;
        }

        return window[..count];
    }

    /// <summary>
    /// Starts from a snapshot and the store's entries. Returns false if the entries do not fit the snapshot.
    /// </summary>
    internal bool Restore(RaftStart start, Action<Entry> onConfiguration)
    {
        SnapshotMetadata snapshot = start.Snapshot;
        Reset(snapshot.Index, snapshot.Term);
        if (start.LastIndex < start.FirstIndex)
        {
            return start.LastIndex == snapshot.Index;
        }

        bool continues = start.FirstIndex <= snapshot.Index.Next && start.LastIndex >= snapshot.Index;
        if (!continues)
        {
            return false;
        }

        RestoreCovered(start.FirstIndex, snapshot.Index);
        // If the log begins right after the snapshot, only a lower term shows that its entries were being replaced.
        bool isOutdated = start.FirstIndex == snapshot.Index.Next && start.HardState.Commit <= snapshot.Index
            && ReadBack(start.FirstIndex, start.FirstIndex, RestoreBatchBytes)[0].Term < snapshot.Term;
        if (LastTerm != snapshot.Term || isOutdated)
        {
            Reset(snapshot.Index, snapshot.Term);
            return false;
        }

        LogIndex searched = LogIndex.Min(start.LastIndex, start.NoConfigurationAfter ?? start.LastIndex);
        while (LastIndex < searched)
        {
            foreach (Entry entry in ReadBack(LastIndex.Next, searched, RestoreBatchBytes))
            {
                _terms.Append(entry.Index, entry.Term);
                if (entry.Kind == EntryKind.Configuration)
                {
                    onConfiguration(entry);
                }
            }
        }

        RestoreTerms(start.LastIndex);
        Stable = HandedOut = LastIndex;
        return true;
    }

    internal void RestoreCommit(LogIndex commit)
    {
        Invariant.Check(commit <= LastIndex);
        Invariant.Check(Commit == Applied);
        Commit = commit > Commit ? commit : Commit;
    }

    /// <summary>
    /// Restarts the log, empty, after a snapshot that contains everything up to <paramref name="index"/>.
    /// </summary>
    internal void Reset(LogIndex index, Term term)
    {
        Invariant.Check(index >= Commit);
        Invariant.Check(index >= Applied);
        Array.Clear(_window);
        _head = _count = 0;
        WindowBytes = 0;
        _terms.Reset(index, term);
        Commit = Applied = Stable = HandedOut = index;
    }

    internal void Append(in Entry entry)
    {
        Invariant.Check(entry.Index == LastIndex.Next);
        _terms.Append(entry.Index, entry.Term);
        if (_head + _count == _window.Length)
        {
            Grow();
        }

        _window[_head + _count] = entry;
        _count++;
        WindowBytes += EntryOverheadBytes + entry.Payload.Length;
        Invariant.Check(LastIndex > Commit);
    }

    /// <summary>Drops the entries from <paramref name="from"/> on; never a committed one (section 5.3).</summary>
    internal void Truncate(LogIndex from)
    {
        Invariant.Check(from > Commit);
        Invariant.Check(from <= LastIndex);
        while (_count > 0 && LastInWindow.Index >= from)
        {
            WindowBytes -= EntryOverheadBytes + LastInWindow.Payload.Length;
            _count--;
            _window[_head + _count] = default;
        }

        _terms.Truncate(from);
        Stable = LogIndex.Min(Stable, from - 1);
        HandedOut = LogIndex.Min(HandedOut, from - 1);
    }

    internal void CommitTo(LogIndex index)
    {
        Invariant.Check(index >= Commit);
        Invariant.Check(index <= LastIndex);
        Commit = index;
    }

    /// <summary>
    /// Frees memory. Applied entries leave it, except for some. If very many wait to be applied, committed ones leave
    /// it too, and are read back when their turn comes.
    /// </summary>
    internal void AppliedTo(LogIndex index, long maxWindowBytes, long maxUnappliedBytes)
    {
        Invariant.Check(index >= Applied);
        Invariant.Check(index <= Commit);
        Applied = index;
        TrimWindow(LogIndex.Min(Applied, HandedOut), maxWindowBytes);
        TrimWindow(LogIndex.Min(Commit, HandedOut), Math.Max(maxWindowBytes, maxUnappliedBytes));
    }

    /// <summary>
    /// Drops the applied entries up to <paramref name="index"/> from memory, because no member will ask for them. If
    /// they stayed, the garbage collector would copy each of them twice while all clients wait.
    /// </summary>
    internal void Release(LogIndex index)
    {
        TrimWindow(LogIndex.Min(index, LogIndex.Min(Applied, HandedOut)), 0);
        if (_window.Length > MostSpareWindow + (8L * _count))
        {
            Grow();
        }
        else if (_head >= _count)
        {
            // This leaves room at the end, so a steady load needs no new arrays.
            Array.Copy(_window, _head, _window, 0, _count);
            Array.Clear(_window, _head, _count);
            _head = 0;
        }
    }

    internal void StableTo(LogIndex index)
    {
        Invariant.Check(index <= LastIndex);
        Invariant.Check(index <= HandedOut);
        Stable = index > Stable ? index : Stable;
    }

    /// <summary>Forgets the entries up to <paramref name="index"/>; a snapshot covers them.</summary>
    internal void Compact(LogIndex index)
    {
        Invariant.Check(index <= Applied);
        Invariant.Check(index >= BaseIndex);
        TrimWindow(LogIndex.Min(index, HandedOut), 0);
        _terms.Compact(index);
    }

    /// <summary>Takes the entries that have not been handed out to be written.</summary>
    internal ReadOnlySpan<Entry> TakeUnwritten()
    {
        if (HandedOut == LastIndex)
        {
            return default;
        }

        ReadOnlySpan<Entry> entries = Window(HandedOut.Next, LastIndex);
        HandedOut = LastIndex;
        return entries;
    }

    /// <summary>Entries in memory, both ends included.</summary>
    internal ReadOnlySpan<Entry> Window(LogIndex from, LogIndex to)
    {
        Invariant.Check(from >= WindowFirst);
        Invariant.Check(to <= LastIndex);
        return _window.AsSpan(_head + (int)(from - WindowFirst), (int)(to - from) + 1);
    }

    /// <summary>See <see cref="TermRuns.LastNotAbove"/>.</summary>
    internal LogIndex LastNotAbove(LogIndex index, Term term) => _terms.LastNotAbove(index, term);

    /// <summary>Whether the log holds the entry (section 5.3, the consistency check).</summary>
    internal bool Matches(LogIndex index, Term term) => TryGetTerm(index, out Term own) && own == term;

    /// <summary>
    /// Whether a log that ends with this entry is at least as up to date as this one (section 5.4.1).
    /// </summary>
    internal bool IsUpToDate(LogIndex lastIndex, Term lastTerm) =>
        lastTerm > LastTerm || (lastTerm == LastTerm && lastIndex >= LastIndex);

    private ref Entry LastInWindow => ref _window[_head + _count - 1];

    private ReadOnlySpan<Entry> ReadBack(LogIndex from, LogIndex to, int maxBytes)
    {
        _readBack.Clear();
        _reader(from, to, maxBytes, _readBack);
        Invariant.Check(_readBack.Count > 0 && _readBack[0].Index == from);
        return CollectionsMarshal.AsSpan(_readBack);
    }

    // Followers may still ask for entries that the snapshot covers, except the first one in the store. Until then, only
    // their terms are needed.
    private void RestoreCovered(LogIndex first, LogIndex snapshot)
    {
        if (first > snapshot)
        {
            return;
        }

        _terms.Reset(first, TermInStore(first));
        RestoreTerms(snapshot);
    }

    // Terms never fall, so a few entries show where each term ends.
    private void RestoreTerms(LogIndex last)
    {
        while (_terms.Last < last)
        {
            LogIndex from = _terms.Last.Next;
            Term term = TermInStore(from);
            _terms.Append(from, term);
            _terms.ExtendTo(LastInStore(from, last, term));
        }
    }

    // The last entry with this term, which the first one has.
    private LogIndex LastInStore(LogIndex first, LogIndex last, Term term)
    {
        // Mostly, the whole log has the same term.
        LogIndex middle = last;
        while (first < last)
        {
            (first, last) = TermInStore(middle) == term ? (middle, last) : (first, middle - 1);
            middle = first + ((last - first + 1) / 2);
        }

        return first;
    }

    private Term TermInStore(LogIndex index) => ReadBack(index, index, maxBytes: 1)[0].Term;

    private void TrimWindow(LogIndex upTo, long maxBytes)
    {
        while (_count > 0 && WindowBytes > maxBytes && _window[_head].Index <= upTo)
        {
            WindowBytes -= EntryOverheadBytes + _window[_head].Payload.Length;
            _window[_head] = default;
            _head++;
            _count--;
        }

        if (_count == 0)
        {
            _head = 0;
        }
    }

    /// <summary>
    /// Moves to a new array, never within the old one, so spans handed out in this turn stay as they are.
    /// </summary>
    private void Grow()
    {
        var larger = new Entry[Math.Max(LeastWindow, _count * 2)];
        Array.Copy(_window, _head, larger, 0, _count);
        _window = larger;
        _head = 0;
    }
}
