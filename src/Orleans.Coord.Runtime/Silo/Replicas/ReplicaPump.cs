using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Requests;
using Orleans.Coord.Runtime.Sockets;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// A replica's mailbox, on every host. If no turn is running, the posting thread runs one at once. If one runs, it
/// takes the new letter too. So a quiet silo answers without a switch between threads, and a busy one shares each turn
/// between all clients. A thread that polls sockets first posts the letters of its whole round.
/// </summary>
/// <param name="logger">Receives warnings about a disk that is nearly full.</param>
/// <param name="directory">The replica's data.</param>
/// <param name="meters">Measures how long turns take.</param>
/// <param name="watch">Looks at the replica after each turn.</param>
/// <param name="elections">Measures elections, from messages and after each turn.</param>
/// <param name="witness">Sees every answered request.</param>
/// <param name="notes">Sends the news of those two to the other members.</param>
/// <param name="beatTicks">
/// For a member of a namespace, the ticks between two heartbeats. All that lead on one silo send theirs at the same
/// moments, so that they share a call. 0 for the root group.
/// </param>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, so it holds no resource.")]
internal sealed partial class ReplicaPump(
    ILogger logger, DataDirectory directory, SiloMeters meters, GroupWatch watch, ElectionWatch elections,
    RequestWitness witness, MemberNotes notes, int beatTicks = 0)
    : IBudgetedFrontend, IPeerObserver, ILogStoreObserver, IRoundObserver, IThreadPoolWorkItem
{
    // Every client waits while a turn runs, so turns above this are counted.
    private const int LongTurnMs = 50;

    // After this many turns, or this time, a thread returns to its own work even if messages keep coming. It may be the
    // one that reads other clients' sockets.
    private const int TurnsPerLoan = 16;
    private const int LoanMs = 5;

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<Exception> _failure = NewSource<Exception>();
    private readonly TaskCompletionSource _removed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _answering = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<(long Zxid, int Znodes)> _serving = NewSource<(long Zxid, int Znodes)>();
    private readonly CancellationTokenSource _stop = new();
    private List<Letter> _inbox = [];
    private List<Letter> _reading = [];
    private readonly TurnOutputs _outputs = new();
    private readonly StandbyThread _standby = new("coord replica", parks: beatTicks > 0);
    private Predicate<ReplicaPump>? _isThis;
    private Replica? _replica;
    private volatile QuorumConfig? _quorum;
    private volatile byte _featureLevel;
    private ReplicaClock? _clock;
    private long _firstLetterAt;
    private long _waitedFrom;
    private bool _busy = true;
    private bool _stopped;
    private bool _frozen;
    private readonly PeerIntake _peers = new(logger);

    /// <summary>What the replica's connections hold.</summary>
    public ClientBudgets Budgets { get; init; } = new(requestBytes: 0, replyBytes: 0);

    /// <summary>Looks at the replica at the end of each turn.</summary>
    public Action<Replica>? AfterTurn { get; set; }

    /// <summary>The bytes of messages from other members that may wait.</summary>
    public long PeerQueueBytes { init => _peers.MaxBytes = value; }

    /// <summary>
    /// The number of turns above 50 ms, and the longest turn in milliseconds. Read it in one of the replica's turns.
    /// </summary>
    public (long Long, long LongestMs) Turns { get; private set; }

    /// <summary>Requests that took longer than Coord:SlowRequestMs; for one of the replica's turns.</summary>
    public long SlowRequests => witness.SlowCount;

    /// <summary>The group's feature level after the last turn; 0 before the start. Any thread may read it.</summary>
    public byte FeatureLevel => _featureLevel;

    /// <summary>Lines that are missing in the audit log.</summary>
    public long LostAuditLines => witness.LostAuditLines;

    /// <summary>Completes when the replica must stop, because of a broken invariant or failed storage.</summary>
    public Task<Exception> Failure => _failure.Task;

    /// <summary>Cancelled when the replica takes no more turns, for whatever reason.</summary>
    public CancellationToken Stopped => _stop.Token;

    /// <summary>
    /// Completes when this member was removed from its ensemble and has closed its clients' connections.
    /// </summary>
    public Task Removed => _removed.Task;

    /// <summary>Completes when clients can be answered, even if only read-only ones.</summary>
    public Task Answering => _answering.Task;

    /// <summary>
    /// Completes when all clients can be served. The result is the newest zxid and the number of recovered znodes.
    /// </summary>
    public Task<(long Zxid, int Znodes)> Serving => _serving.Task;

    /// <summary>Whether <see cref="Serving"/> waits until a future voter votes. Set it before the start.</summary>
    public bool StartsWithVote { get; set; }

    /// <summary>In a turn: whether <see cref="Serving"/> still waits for this member's vote.</summary>
    public bool AwaitsVote => StartsWithVote && !_serving.Task.IsCompleted && _replica!.AwaitsVote;

    private enum LetterKind : byte
    {
        Connect,
        Receive,
        Disconnected,
        Inspect,
        Wake,
        Persisted,
        SnapshotPersisted,
        SnapshotAborted,
        DiskLow,
        PeerMessage,
        PeerUnreachable,
    }

    /// <summary>Gives the mailbox its replica, and delivers the messages that have collected.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="clock">Calls <see cref="Wake"/>. From now on only this object uses it.</param>
    public void Start(Replica replica, ReplicaClock clock)
    {
        _standby.Start();
        (_replica, _clock, _quorum) = (replica, clock, replica.Raft.Configuration);
        _featureLevel = replica.Machine.FeatureLevel;
        Run();
    }

    /// <summary>The links to the other members, made to send after the replies to clients.</summary>
    public IPeerTransport BehindReplies(IPeerTransport links) => new RepliesFirst(links, _outputs);

    /// <summary>Stops the replica. When this returns, the running turn has ended, and no other one starts.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _stopped = true;
        }

        // Without a replica, no turn has ever run.
        var idle = default(SpinWait);
        while (_replica is not null && Volatile.Read(ref _busy))
        {
            idle.SpinOnce();
        }

        _standby.Stop();
        _ = _stop.CancelAsync();
    }

    /// <summary>Stops starting turns, as if the process stood still. Messages wait.</summary>
    public void Freeze()
    {
        lock (_gate)
        {
            _frozen = true;
        }

        var idle = default(SpinWait);
        while (Volatile.Read(ref _busy))
        {
            idle.SpinOnce();
        }
    }

    /// <summary>Continues with turns after <see cref="Freeze"/>.</summary>
    public void Thaw()
    {
        lock (_gate)
        {
            _frozen = false;
            if (_busy || _stopped || _replica is null)
            {
                return;
            }

            _busy = true;
        }

        Run();
    }

    /// <summary>Gives the replica a turn, because a tick is due.</summary>
    public void Wake() => Post(new Letter(LetterKind.Wake));

    public void Connect(IClientConnection connection, ConnectRequest request) =>
        Post(new Letter(LetterKind.Connect, connection, request));

    public void Receive(IClientConnection connection, ClientFrames frames) =>
        Post(new Letter(LetterKind.Receive, connection, frames, Bytes: frames.Bytes));

    public void Disconnected(IClientConnection connection) => Post(new Letter(LetterKind.Disconnected, connection));

    public void FlushLater(ITurnOutput output) => _outputs.Add(output);

    public void Inspect(Action<Replica> inspection) => Post(new Letter(LetterKind.Inspect, inspection));

    /// <summary>Runs a question in one of the replica's turns. No answer comes once the replica has stopped.</summary>
    public Task<T> AskAsync<T>(Func<Replica, T> question)
    {
        TaskCompletionSource<T> answer = NewSource<T>();
        Inspect(replica => answer.TrySetResult(question(replica)));
        return answer.Task;
    }

    /// <summary>
    /// Does the same for a question that changes nothing. If it throws, the asker gets the exception, and the replica
    /// continues.
    /// </summary>
    public Task<T> LookAsync<T>(Func<Replica, T> question)
    {
        TaskCompletionSource<T> answer = NewSource<T>();
        Inspect(replica =>
        {
            try
            {
                answer.SetResult(question(replica));
            }
            catch (Exception e)
            {
                // Whatever went wrong, the replica's state is as it was.
                answer.SetException(e);
            }
        });
        return answer.Task;
    }

    public void Persisted(long token) => Post(new Letter(LetterKind.Persisted, Number: token));

    public void SnapshotPersisted(SnapshotMetadata metadata) =>
        Post(new Letter(LetterKind.SnapshotPersisted, metadata));

    public void SnapshotAborted(SnapshotMetadata metadata)
    {
        NoRoomForSnapshot(logger, directory.Path, metadata.Index.Value);
        Post(new Letter(LetterKind.SnapshotAborted, metadata));
    }

    public void SnapshotDamaged(string finding) => SnapshotIsDamaged(logger, finding);

    public void FileLost(string path) => FileIsLost(logger, path);

    public void FilesReplaced() => FilesAreReplaced(logger, directory.Path);

    public void SnapshotNeeded() => Inspect(static replica => replica.SnapshotSoon());

    public void Failed(StorageException error) => Fail(error);

    public void DiskLow(bool low)
    {
        if (low)
        {
            DiskIsLow(logger, directory.Path);
        }
        else
        {
            DiskHasRoom(logger, directory.Path);
        }

        Post(new Letter(LetterKind.DiskLow, Number: low ? 1 : 0));
    }

    /// <summary>Envelopes from other members that were dropped, because too many waited for the replica.</summary>
    public long PeerEnvelopesDropped => _peers.Dropped;

    public void Received(ReplicaId from, ReadOnlyMemory<byte> envelope) => Received(from, envelope, hasMore: false);

    public void Received(ReplicaId from, ReadOnlyMemory<byte> envelope, bool hasMore)
    {
        if (_peers.TryEnter(from, envelope.Length))
        {
            Post(new Letter(LetterKind.PeerMessage, Number: from.Value, Bytes: envelope), hasMore);
        }
    }

    public void Unreachable(ReplicaId peer) => Post(new Letter(LetterKind.PeerUnreachable, Number: peer.Value));

    /// <summary>Whether the replica's log names no other voter. Any thread may ask.</summary>
    public bool IsOnlyVoter() => _quorum is { Voters: [var only], Outgoing: [] } && only == _replica!.Raft.Id;

    // Any other member cannot commit without its links. This one would go on, as a second group beside the real one.
    public void TakenForOldCopy(ReplicaId accuser) => Inspect(_ =>
    {
        if (IsOnlyVoter())
        {
            Fail(new StorageException(
                $"Member {accuser} has seen newer data of this member, so {directory.Path} is an old copy. Put the "
                + "newest directory back, or mount it. If there is none, or if this one is the newest, see "
                + "docs/service/members.md, \"Wrong directories and old copies\"."));
        }
    });

    void IThreadPoolWorkItem.Execute() => Run();

    void IRoundObserver.BeginRound() => Round.Begin();

    // Its poller may have sockets of namespaces too. Only one log can be borrowed at a time, so a thread still polls.
    void IRoundObserver.EndRound(bool isFull) => Round.End(isFull, _isThis ??= pump => pump == this);

    /// <summary>Runs the turns for the letters of a <see cref="Round"/>.</summary>
    /// <param name="endOfLoan">After this time, only the first turn runs on this thread.</param>
    /// <param name="writes">Whether this thread may also write the log, and so wait for the disk.</param>
    public void RunPosted(long endOfLoan, bool writes)
    {
        if (!TryTakePosted())
        {
            return;
        }

        if (writes && directory.TryBorrowWriter())
        {
            bool goOn = RunTurn(endOfLoan);
            directory.ReturnWriter(writeFirst: !goOn);
            if (!goOn)
            {
                return;
            }
        }

        Run(endOfLoan);
    }

    /// <summary>Leaves those turns to the replica's own thread.</summary>
    public void RunPostedAside()
    {
        if (TryTakePosted())
        {
            _standby.Post(this);
        }
    }

    /// <summary>The time until which a thread that begins to run turns now may go on.</summary>
    public static long EndOfLoan() => Stopwatch.GetTimestamp() + (LoanMs * Stopwatch.Frequency / 1000);

    private bool TryTakePosted()
    {
        lock (_gate)
        {
            return !_busy && !_frozen && !_stopped && _inbox.Count > 0 && (_busy = true);
        }
    }

    private void Post(in Letter letter, bool hasMore = false)
    {
        hasMore |= Round.TryDefer(this, letter.Bytes.Length);
        lock (_gate)
        {
            if (_stopped)
            {
                // An application's silo may run on for days, and nobody would read the letters.
                return;
            }

            _inbox.Add(letter);
            if (_busy || _frozen || hasMore)
            {
                // It has to wait for the running turn, or for the next letter.
                _firstLetterAt = _firstLetterAt == 0 ? Stopwatch.GetTimestamp() : _firstLetterAt;
                return;
            }

            _busy = true;
        }

        Run();
    }

    private void Run() => Run(EndOfLoan());

    private void Run(long end)
    {
        for (int turns = 1; RunTurn(turns < TurnsPerLoan ? end : 0); turns++)
        {
        }
    }

    // Only the thread that set _busy may call this. Returns whether it must run another turn.
    private bool RunTurn(long endOfLoan)
    {
        if (!TryBeginTurn() || !TryTurn(out List<ITurnOutput>? outputs))
        {
            return false;
        }

        bool goOn = HasMore();
        if (goOn && Stopwatch.GetTimestamp() >= endOfLoan)
        {
            // This thread has helped long enough. The replica's own thread does the rest.
            _standby.Post(this);
            goOn = false;
        }

        // Sending needs no exclusive access: while this thread sends, another may already run the next turn.
        _outputs.Flush(outputs);
        return goOn;
    }

    private bool TryBeginTurn()
    {
        lock (_gate)
        {
            if (_stopped)
            {
                _busy = false;
                return false;
            }

            (_inbox, _reading) = (_reading, _inbox);
            (_waitedFrom, _firstLetterAt) = (_firstLetterAt, 0);
            return true;
        }
    }

    // False: nothing is left to do, and the next thread that posts may use the replica.
    private bool HasMore()
    {
        lock (_gate)
        {
            return _busy = !_stopped && !_frozen && (_inbox.Count > 0 || _replica!.WantsTurn);
        }
    }

    // False: the replica failed, and no turn follows.
    private bool TryTurn(out List<ITurnOutput>? outputs)
    {
        outputs = null;
        try
        {
            TurnTime now = _clock!.Now();
            bool serves = _serving.Task.IsCompleted;
            long begun = Stopwatch.GetTimestamp();
            witness.BeginTurn(begun);
            _replica!.BeginTurn(now);
            foreach (ref readonly Letter letter in CollectionsMarshal.AsSpan(_reading))
            {
                Deliver(letter);
            }

            // After the messages, because a member that has written was not silent.
            if (_clock.Take(now.MonotonicMs) is var ticks and > 0)
            {
                _replica.Tick(ticks);
                if (beatTicks > 0 && _clock.Ticks % beatTicks < ticks)
                {
                    _replica.Raft.Beat();
                }
            }

            _replica.EndTurn();
            _quorum = _replica.Raft.Configuration;
            _featureLevel = _replica.Machine.FeatureLevel;
            _clock.Sleep(_replica.TicksUntilDue(LongestSleep()));
            _reading.Clear();
            if (!serves && (_replica.CanServe || _replica.IsReadOnly))
            {
                _answering.TrySetResult();
                if (_replica.CanServe && !AwaitsVote)
                {
                    _serving.TrySetResult((_replica.Machine.LastApplied, _replica.Machine.ZnodeCount));
                }
            }

            if (_replica is { IsRemoved: true, CanServe: false })
            {
                _removed.TrySetResult();
            }

            outputs = _outputs.EndTurn();
            watch.AfterTurn(_replica, begun);
            meters.Service.AfterTurn(_replica, begun);
            notes.AfterTurn(_replica, begun);
            AfterTurn?.Invoke(_replica);
            if (serves)
            {
                NoteTurn(begun);
            }

            return true;
        }
        catch (Exception e)
        {
            // Whatever it is, the replica's state can no longer be trusted: say so and stop.
            Fail(e);
            Volatile.Write(ref _busy, false);
            return false;
        }
    }

    private int LongestSleep() => beatTicks > 0 && _replica!.Raft.Role == RaftRole.Leader && !_replica.IsAlone
        ? Math.Min(_clock!.LongestSleep, beatTicks - (int)(_clock.Ticks % beatTicks))
        : _clock!.LongestSleep;

    private void NoteTurn(long begun)
    {
        long ticks = Stopwatch.GetTimestamp() - begun;
        meters.Turn.Add(ticks);
        meters.Queue.Add(_waitedFrom == 0 ? 0 : begun - _waitedFrom);
        long ms = ticks * 1000 / Stopwatch.Frequency;
        Turns = (Turns.Long + (ms >= LongTurnMs ? 1 : 0), Math.Max(Turns.LongestMs, ms));
    }

    private void Deliver(in Letter letter)
    {
        Replica replica = _replica!;
        switch (letter.Kind)
        {
            case LetterKind.Connect:
                replica.Connect((IClientConnection)letter.To!, (ConnectRequest)letter.What!);
                break;
            case LetterKind.Receive:
                var frames = (ClientFrames)letter.What!;
                frames.TakenAt = witness.TurnBegan;
                replica.Receive((IClientConnection)letter.To!, frames);
                break;
            case LetterKind.Disconnected:
                replica.Disconnected((IClientConnection)letter.To!);
                break;
            case LetterKind.Inspect:
                ((Action<Replica>)letter.To!)(replica);
                break;
            case LetterKind.Wake:
                break;
            case LetterKind.Persisted:
                replica.Persisted(letter.Number);
                break;
            case LetterKind.SnapshotPersisted:
                watch.Snapshots.Durable((SnapshotMetadata)letter.To!);
                replica.SnapshotPersisted((SnapshotMetadata)letter.To!);
                break;
            case LetterKind.SnapshotAborted:
                watch.Snapshots.Failed();
                replica.SnapshotAborted((SnapshotMetadata)letter.To!);
                break;
            case LetterKind.DiskLow:
                replica.DiskLow(letter.Number != 0);
                break;
            case LetterKind.PeerMessage:
                var from = new ReplicaId((byte)letter.Number);
                _peers.Leave(from, letter.Bytes.Length);
                elections.Heard(from);
                replica.PeerMessage(from, letter.Bytes);
                break;
            case LetterKind.PeerUnreachable:
                replica.PeerUnreachable(new ReplicaId((byte)letter.Number));
                break;
        }
    }

    private void Fail(Exception error)
    {
        lock (_gate)
        {
            _stopped = true;
        }

        _failure.TrySetResult(error);
        _ = _stop.CancelAsync();
    }

    public static TurnTime Now() =>
        new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), Stopwatch.GetTimestamp() / (Stopwatch.Frequency / 1000));

    // Code that waits for the replica must not run in its turn.
    private static TaskCompletionSource<T> NewSource<T>() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly record struct Letter(
        LetterKind Kind,
        object? To = null,
        object? What = null,
        long Number = 0,
        ReadOnlyMemory<byte> Bytes = default);

    [LoggerMessage(
        370, LogLevel.Warning,
        "The disk of {Path} is nearly full: this silo refuses its clients' writes, except deletes. Without a "
        + "majority that has room, all members do. It needs space for Coord:DiskReserveBytes and one more snapshot. "
        + "Free some space, or enlarge the disk. If it has room, raise the limit on open files (ulimit -n)")]
    private static partial void DiskIsLow(ILogger logger, string path);

    [LoggerMessage(
        371, LogLevel.Information, "The disk of {Path} has enough space again, and this silo accepts writes")]
    private static partial void DiskHasRoom(ILogger logger, string path);

    [LoggerMessage(
        372, LogLevel.Warning,
        "There was no space in {Path} for a snapshot of zxid 0x{Zxid:x}, or somebody deleted its unfinished file. The "
        + "log cannot shrink without one. Free some space, or enlarge the disk. If it has room, raise the limit on "
        + "open files (ulimit -n), and keep cleaning jobs away")]
    private static partial void NoRoomForSnapshot(ILogger logger, string path, long zxid);

    [LoggerMessage(
        374,
        LogLevel.Warning,
        "{Finding} Nothing is lost: this silo keeps the older snapshot, and writes a new one. Check the disk")]
    private static partial void SnapshotIsDamaged(ILogger logger, string finding);

    [LoggerMessage(
        375,
        LogLevel.Error,
        "{Path} was deleted, moved or overwritten, but the next start needs it. This silo now writes its data again "
        + "from memory. Keep it running until event 376, and stop the job that changed the file")]
    private static partial void FileIsLost(ILogger logger, string path);

    [LoggerMessage(376, LogLevel.Information, "New files have replaced the lost ones in {Path}. A restart is safe now")]
    private static partial void FilesAreReplaced(ILogger logger, string path);
}
