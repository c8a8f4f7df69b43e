using System.Diagnostics.CodeAnalysis;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <content>What the server can do beyond ZooKeeper's protocol: numbered writes, linearizable reads.</content>
internal sealed partial class Connection
{
    private const int Undiscovered = -1;

    private int _extensions = Undiscovered;

    private bool IsDiscovered => Volatile.Read(ref _extensions) != Undiscovered;

    /// <summary>
    /// Stores the extensions that the server has reported. From now on the connection sends requests.
    /// </summary>
    public void Discovered(ServerExtensions extensions)
    {
        Volatile.Write(ref _extensions, (int)extensions);
        ScheduleFlush();
    }

    private bool Has(ServerExtensions extension) => (Volatile.Read(ref _extensions) & (int)extension) != 0;

    private bool LacksExtensionFor(OpCode code) =>
        (code == OpCode.GetChanges && !Has(ServerExtensions.ChangeHistory))
        || (code == OpCode.TransferLeadership && !Has(ServerExtensions.LeadershipTransfer))
        || (code == OpCode.ListPage && !Has(ServerExtensions.PagedLists))
        || (code == OpCode.EndSession && !Has(ServerExtensions.SessionEnd))
        || (code == OpCode.GetTurn && !Has(ServerExtensions.LockTurns));

    private bool IsNumbered(Request request) =>
        Has(ServerExtensions.NumberedWrites) && Operation.Of(request.Code).MayBeNumbered;

    private void WriteExtension(Request request)
    {
        if (Has(ServerExtensions.Reserve))
        {
            ReserveRequest.Write(_out, request.Reserve);
        }

        if (request.Trace is { } trace && Has(ServerExtensions.TraceContext))
        {
            Span<byte> parent = stackalloc byte[TracedRequest.ParentBytes];
            trace.TraceId.CopyTo(parent[..TracedRequest.TraceIdBytes]);
            trace.SpanId.CopyTo(parent[TracedRequest.TraceIdBytes..^1]);
            parent[^1] = (byte)trace.TraceFlags;
            _out.WriteInt((int)OpCode.Traced);
            _out.WriteRaw(parent);
        }

        if (IsNumbered(request))
        {
            // A write keeps its number on all connections.
            request.Number = request.Number == 0 ? _session.Numbers.Next() : request.Number;
            _out.WriteInt((int)OpCode.Numbered);
            _out.WriteLong(request.Number);
            _out.WriteLong(_session.Numbers.LowestUnanswered);
        }
        else if (request.IsLinearizable && Has(ServerExtensions.LinearizableReads))
        {
            _out.WriteInt((int)OpCode.LinearizableRead);
        }
    }

    private bool TryNextRepeat([NotNullWhen(true)] out Request? request)
    {
        while (_repeats.TryDequeue(out request) && request.Number > 0
            && (!Has(ServerExtensions.NumberedWrites) || _session.IsReadOnly))
        {
            // This server cannot recognise the repeated write. It could run it again, or deny that it has happened.
            _session.Numbers.NoteAnswered(request.Number);
            request.Fail(new OutcomeUnknownException(request.CallerPath));
        }

        return request is not null;
    }

    // The connection must wait until it knows the server's extensions. It must also wait if the next request is a write
    // for which the server has no room until the client has more answers.
    private bool MustWait() =>
        !IsDiscovered || (_session.TryPeek(out Request? next) && IsNumbered(next) && _writes.IsFull);

    // Like MustWait, but for the writer, which is called again when there is room.
    private bool MustWaitForRoom()
    {
        // Set before the check, so that the reader either sees the flag or has already made room.
        Volatile.Write(ref _waitsForAnswers, true);
        Interlocked.MemoryBarrier();
        bool mustWait = MustWait();
        Volatile.Write(ref _waitsForAnswers, mustWait);
        return mustWait;
    }
}
