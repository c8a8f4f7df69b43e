namespace Orleans.Coord.Client;

/// <summary>
/// An operation failed. <see cref="Code"/> says why. The derived types are for outcomes that a program must treat
/// differently: <see cref="OutcomeUnknownException"/>, <see cref="CoordTimeoutException"/>,
/// <see cref="SessionLostException"/>, <see cref="TransactionFailedException"/> and <see cref="HistoryLostException"/>.
/// </summary>
public class CoordException : Exception
{
    // The values are kept in Data, because Orleans sends that with an exception, and nothing else of its members.
    private protected const string OutcomeUnknownKey = "Coord.OutcomeUnknown";
    private protected const string FailedIndexKey = "Coord.FailedIndex";
    private const string CodeKey = "Coord.Code";
    private const string PathKey = "Coord.Path";

    // The protocol has no code of its own for this, and no text beside a code.
    private protected const string WhySystemError =
        "the servers refuse writes. Most likely the tree has reached Coord:MaxTreeBytes, or their disks are nearly "
        + "full; `coord status` and their logs say which. Delete znodes (a grain's state with ClearStateAsync), or "
        + "give the servers more memory (Coord:MemoryBytes) or disk space";

    /// <summary>Creates an exception. Meant for tests of programs that use the client.</summary>
    /// <param name="code">Why the operation failed.</param>
    /// <param name="path">The operation's path; null for none.</param>
    /// <param name="message">The message.</param>
    /// <param name="inner">Its cause; null for none.</param>
    public CoordException(CoordErrorCode code, string? path, string message, Exception? inner = null)
        : base(message, inner)
    {
        Data[CodeKey] = (int)code;
        Data[PathKey] = path;
    }

    /// <summary>The server's error code, or the client's own code if the server did not answer.</summary>
    public CoordErrorCode Code => Data[CodeKey] is int code ? (CoordErrorCode)code : CoordErrorCode.SystemError;

    /// <summary>The operation's path, as the caller wrote it; null if there is none.</summary>
    public string? Path => Data[PathKey] as string;

    internal static CoordException For(CoordErrorCode code, string? path) => code switch
    {
        CoordErrorCode.SessionExpired => new SessionLostException(path),
        CoordErrorCode.HistoryLost => new HistoryLostException(path),
        _ => new CoordException(code, path, Describe(code, path)),
    };

    private static string Describe(CoordErrorCode code, string? path)
    {
        string what = path is null ? $"{code}" : $"{code} at {path}";
        string? why = code switch
        {
            CoordErrorCode.NoNode => "the znode does not exist, or the parent of the new one does not",
            CoordErrorCode.NodeExists => "the znode already exists",
            CoordErrorCode.BadVersion => "somebody else has changed the znode since that version",
            CoordErrorCode.NotEmpty => "the znode has children",
            CoordErrorCode.NoAuth => "its access control list does not permit this to the session's identities",
            CoordErrorCode.SystemError => WhySystemError,
            CoordErrorCode.Unimplemented when path is not null =>
                "the server does not support this. Znodes with a time to live need its setting "
                + "Coord:ExtendedTypes=true (ZooKeeper: extendedTypesEnabled)",
            _ => null,
        };
        return why is null ? what : $"{what}: {why}";
    }
}

/// <summary>
/// A write was sent, and the client cannot learn its outcome. It may or may not have happened, so read before you write
/// again. With plain ZooKeeper, this occurs whenever the connection is lost before the answer comes. With
/// Orleans.Coord, the client sends the write again, and the server repeats the original answer. You then get this
/// exception if the client cannot resend, or the server turns the repeat away. With any server, you get it if the
/// answer is too large or not valid. <see cref="Exception.InnerException"/> has the error that caused it, if any.
/// Reads never fail this way.
/// </summary>
public sealed class OutcomeUnknownException : CoordException
{
    /// <summary>Creates an exception. Meant for tests of programs that use the client.</summary>
    /// <param name="path">The path of the write; null for a transaction.</param>
    public OutcomeUnknownException(string? path)
        : base(CoordErrorCode.ConnectionLoss, path, $"The connection was lost before the answer came. {Doubt(path)}")
    {
    }

    internal OutcomeUnknownException(string? path, Exception cause)
        : base(CoordErrorCode.ConnectionLoss, path, $"{Doubt(path)}. Its answer is missing: {cause.Message}", cause)
    {
    }

    private static string Doubt(string? path) =>
        $"{(path is null ? "The transaction" : $"The write at {path}")} may have happened";
}

/// <summary>
/// There was no answer, or no server was available, within the time-out
/// (<see cref="CoordClientOptions.OperationTimeout"/>, <see cref="CoordClientOptions.ConnectTimeout"/>). The session
/// may still be alive. The message says what went wrong.
/// </summary>
public sealed class CoordTimeoutException : CoordException
{
    /// <summary>Creates an exception. Meant for tests of programs that use the client.</summary>
    /// <param name="path">The operation's path; null for none.</param>
    /// <param name="message">The message.</param>
    /// <param name="outcomeUnknown">Whether it was a write that may have happened.</param>
    public CoordTimeoutException(string? path, string message, bool outcomeUnknown = false)
        : base(CoordErrorCode.OperationTimeout, path, message)
    {
        Data[OutcomeUnknownKey] = outcomeUnknown;
    }

    /// <summary>
    /// True if the operation was a write that was sent and not answered. It may have happened, or may still happen.
    /// </summary>
    public bool OutcomeUnknown => Data[OutcomeUnknownKey] is not false;
}

/// <summary>
/// The session has expired. Its ephemeral znodes are gone or soon will be, and its watches are dead. A write that was
/// under way may have happened (<see cref="OutcomeUnknown"/>).
/// </summary>
public sealed class SessionLostException : CoordException
{
    /// <summary>Creates an exception. Meant for tests of programs that use the client.</summary>
    /// <param name="path">The operation's path; null for none.</param>
    /// <param name="outcomeUnknown">Whether it was a write that may have happened.</param>
    /// <param name="reason">Why the session has expired; null if it is not known.</param>
    public SessionLostException(string? path, bool outcomeUnknown = false, string? reason = null)
        : base(CoordErrorCode.SessionExpired, path, "The session has expired" + (reason is null ? "" : ": " + reason))
    {
        Data[OutcomeUnknownKey] = outcomeUnknown;
    }

    /// <summary>True if the operation was a write that was sent and not answered.</summary>
    public bool OutcomeUnknown => Data[OutcomeUnknownKey] is not false;
}

/// <summary>
/// The server no longer has all changes since the requested zxid. Read the tree, and continue from the zxid that you
/// had before reading.
/// </summary>
public sealed class HistoryLostException : CoordException
{
    /// <summary>Creates an exception. Meant for tests of programs that use the client.</summary>
    /// <param name="path">The path that was watched.</param>
    public HistoryLostException(string? path)
        : base(CoordErrorCode.HistoryLost, path, $"The server no longer has all changes at {path} since that zxid")
    {
    }
}

/// <summary>A transaction was refused as a whole, so none of it happened.</summary>
public sealed class TransactionFailedException : CoordException
{
    /// <summary>Creates an exception. Meant for tests of programs that use the client.</summary>
    /// <param name="code">Why the operation was refused.</param>
    /// <param name="path">The path of the operation that was refused; null if it is not known.</param>
    /// <param name="failedIndex">The position of that operation, from 0; −1 if it is not known.</param>
    public TransactionFailedException(CoordErrorCode code, string? path, int failedIndex)
        : base(code, path, failedIndex < 0
            ? $"The transaction was refused: {code}{(code == CoordErrorCode.SystemError ? $": {WhySystemError}" : "")}"
            : $"The transaction was refused: {code} at {path} (operation {failedIndex})")
    {
        Data[FailedIndexKey] = failedIndex;
    }

    /// <summary>The position of the operation that failed, from 0; −1 if the server did not say.</summary>
    public int FailedIndex => Data[FailedIndexKey] as int? ?? -1;
}
