using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>
/// The numbered writes that one connection has sent and the server has not answered, and whether the server has room
/// for more.
/// </summary>
/// <param name="numbers">The session's numbers, which outlive the connection.</param>
internal sealed class WriteWindow(WriteNumbers numbers)
{
    // The server keeps the answers to this many writes of a session, up to a number of bytes. An answer is less than
    // four times as large as its request, so this client never reaches the server's limit for bytes.
    private const int MaxUnanswered = 1024;
    private const long MaxUnansweredBytes = 1024 * 1024;

    private long _bytes;

    public bool IsFull =>
        numbers.Unanswered >= MaxUnanswered || Interlocked.Read(ref _bytes) >= MaxUnansweredBytes;

    public void NoteSent(Request request, int bytes)
    {
        numbers.HasWritten |= Operation.Of(request.Code).Kind == OperationKind.Write;
        if (request.Number > 0)
        {
            request.FrameBytes = bytes;
            Interlocked.Add(ref _bytes, bytes);
        }
    }

    /// <summary>Answers come in the order of the numbers.</summary>
    public void NoteAnswered(Request request)
    {
        numbers.NoteAnswered(request.Number);
        Interlocked.Add(ref _bytes, -request.FrameBytes);
    }

    /// <summary>
    /// Takes back the number of a write that was not sent after all, so that the next write gets it. If an earlier
    /// connection has sent the write, its number is used up.
    /// </summary>
    public void TakeBack(Request request)
    {
        if (request.Sends > 0)
        {
            numbers.GiveUp(request.Number);
        }
        else if (request.Number > 0)
        {
            numbers.TakeBack(request.Number);
            request.Number = 0;
        }
    }
}
