namespace Orleans.Coord.Client;

/// <summary>The numbers of writes, which belong to the session and not to a connection.</summary>
internal sealed class WriteNumbers
{
    // What the servers allow each session even when their memory for results is full.
    private const int SmallResultBytes = 4 << 10;
    private const int BytesPerResult = 64;

    private long _last;
    private long _lastAnswered;

    // The sum of all results: now, when the last write was sent, and as far as the servers have dropped them.
    private long _resultBytes;
    private long _bytesAtLastWrite;
    private long _confirmedBytes;

    /// <summary>Whether any write was sent, with or without a number. The session may then own ephemerals.</summary>
    public bool HasWritten { get; set; }

    /// <summary>All writes with a lower number are answered.</summary>
    public long LowestUnanswered => Volatile.Read(ref _lastAnswered) + 1;

    /// <summary>How many numbers are unanswered.</summary>
    public long Unanswered => Volatile.Read(ref _last) - Volatile.Read(ref _lastAnswered);

    /// <summary>
    /// The results of an idle session would take the room of other sessions. An empty transaction frees them.
    /// </summary>
    /// <param name="session">The session that has these numbers.</param>
    /// <param name="isNumbered">Whether its server accepts numbered writes.</param>
    public void ConfirmIfIdle(Session session, bool isNumbered)
    {
        if (_resultBytes - _confirmedBytes > SmallResultBytes && Unanswered == 0 && isNumbered
            && session is { QueueIsEmpty: true, IsReadOnly: false })
        {
            _ = session.SendOwn(new Request<MultiOperation, TransactionOutcome>(new([], session.Root)));
        }
    }

    /// <summary>Counts an answer. Only the reader of the one live connection calls it.</summary>
    public void NoteResult(CoordErrorCode code, int bytes)
    {
        // With these codes, a write may not have reached the log. It then confirms nothing.
        if (code is not (CoordErrorCode.ThrottledOp or CoordErrorCode.SystemError))
        {
            _confirmedBytes = Volatile.Read(ref _bytesAtLastWrite);
            Volatile.Write(ref _resultBytes, _resultBytes + BytesPerResult + bytes);
        }
    }

    /// <summary>Only the writer of the one live connection calls it.</summary>
    public long Next()
    {
        Volatile.Write(ref _bytesAtLastWrite, Volatile.Read(ref _resultBytes));
        Volatile.Write(ref _last, _last + 1);
        return _last;
    }

    /// <summary>Takes back the last number, which was not used.</summary>
    public void TakeBack(long number)
    {
        Invariant.Check(number == _last);
        Volatile.Write(ref _last, number - 1);
    }

    /// <summary>
    /// A write will not be sent again. If earlier ones are unanswered, a later answer frees its number.
    /// </summary>
    public void GiveUp(long number)
    {
        if (number == LowestUnanswered)
        {
            NoteAnswered(number);
        }
    }

    /// <summary>This write and all earlier ones need no answer any more.</summary>
    public void NoteAnswered(long number)
    {
        if (number > _lastAnswered)
        {
            Volatile.Write(ref _lastAnswered, number);
        }
    }
}
