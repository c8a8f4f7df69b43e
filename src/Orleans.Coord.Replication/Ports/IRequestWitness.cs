using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Receives each answered request, for the host's audit log, log of slow requests and traces. Called in the replica's
/// turn, so nothing here waits and nothing throws.
/// </summary>
public interface IRequestWitness
{
    /// <summary>Whether it wants the successful reads among these frames. It gets all other requests anyway.</summary>
    bool Wants(ClientFrames frames);

    /// <summary>A request was answered.</summary>
    void Answered(in AnsweredRequest request);

    /// <summary>A session has expired, or an operator has ended it. Only the leader reports it.</summary>
    void Expired(long sessionId);
}

/// <summary>A request from a client of this member, and its answer. Its bytes are valid only during the call.</summary>
public readonly ref struct AnsweredRequest
{
    /// <summary>The connection that it came from.</summary>
    public required IClientConnection Connection { get; init; }

    /// <summary>The session.</summary>
    public required long SessionId { get; init; }

    /// <summary>The caller's proven identities, its address first.</summary>
    public required CallerIdentities Identities { get; init; }

    /// <summary>The frames that it came with.</summary>
    public required ClientFrames Frames { get; init; }

    /// <summary>The operation, as it came.</summary>
    public required OpCode Op { get; init; }

    /// <summary>The operation's record.</summary>
    public required ReadOnlySpan<byte> Body { get; init; }

    /// <summary>
    /// The code in the answer. <see cref="CoordErrorCode.ConnectionLoss"/> for a write whose connection has ended
    /// before it: the write may still be applied.
    /// </summary>
    public required CoordErrorCode Code { get; init; }

    /// <summary>The entry of a write; 0 if the request needed none.</summary>
    public long Index { get; init; }

    /// <summary>Whether a write with its number has run before. Then this one has not run.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>The answer to a write, without its header.</summary>
    public ReadOnlySpan<byte> Reply { get; init; }

    /// <summary>The client's trace parent, see <see cref="TracedRequest"/>; empty if it sent none.</summary>
    public ReadOnlySpan<byte> TraceParent { get; init; }

    // A write's body is the log's copy, because the processor still has that in its cache.
    internal static void Tell(
        IRequestWitness? witness, ClientSession session, in PendingRequest request, ReadOnlySpan<byte> body,
        CoordErrorCode code, long index = 0, ApplyResult? result = null)
    {
        if (witness is null || (IsPlainRead(request, code) && !witness.Wants(request.Frames)))
        {
            return;
        }

        witness.Answered(new AnsweredRequest
        {
            Connection = session.Connection,
            SessionId = session.Id,
            Identities = session.Identities,
            Frames = request.Frames,
            Op = request.Op,
            Body = body,
            Code = code,
            Index = index,
            IsRepeat = index > 0 && result!.Zxid != index,
            Reply = index > 0 ? result!.Body.Written : default,
            TraceParent = request.IsTraced
                ? TracedRequest.ParentBefore(request.Frames.Bytes.Span, request.Offset) : default,
        });
    }

    private static bool IsPlainRead(in PendingRequest request, CoordErrorCode code) =>
        code == CoordErrorCode.Ok && !request.IsTraced
        && Operation.Of(request.Op).Kind is not (OperationKind.Write or OperationKind.Steer);
}
