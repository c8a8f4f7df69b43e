using System.Buffers;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>What a queued request waits for.</summary>
internal enum PendingKind : byte
{
    /// <summary>Its entry must be applied first.</summary>
    Write,

    /// <summary>A read-index barrier.</summary>
    Barrier,

    /// <summary>Only for the earlier requests of its session.</summary>
    Local,
}

/// <summary>A request that was received and is not answered yet.</summary>
internal struct PendingRequest
{
    public PendingKind Kind;

    /// <summary>How often the wait before its next resend has doubled.</summary>
    public byte Doublings;
    public OpCode Op;
    public int Xid;
    public CoordErrorCode Code;

    /// <summary>Whether its frame has a trace parent before it.</summary>
    public bool IsTraced;

    /// <summary>What its frame claims of the reserve.</summary>
    public ReserveLevel Reserve;
    public ulong Ticket;
    public ClientFrames Frames;
    public int Offset;
    public int Length;

    /// <summary>What a write takes of the <see cref="WriteWindow"/>.</summary>
    public int WindowShare;

    /// <summary>How large the reply to a read is expected to be; <see cref="int.MaxValue"/> if nobody knows.</summary>
    public int ReplyBytes;

    /// <summary>The read within a linearizable one; otherwise its own operation and record.</summary>
    public readonly (OpCode Op, ReadOnlyMemory<byte> Body) Read =>
        Op == OpCode.LinearizableRead && Body.Length >= sizeof(int)
            ? ((OpCode)new JuteReader(Body.Span).ReadInt(), Body[sizeof(int)..])
            : (Op, Body);

    /// <summary>Its record, without the header.</summary>
    public readonly ReadOnlyMemory<byte> Body => Frames.Bytes.Slice(
        Offset + WireFrames.RequestHeaderBytes, Length - WireFrames.RequestHeaderBytes);
}

/// <summary>
/// A session's requests in the order in which they came. It borrows a ring buffer while there are any, so a session
/// keeps no memory for a burst that is over.
/// </summary>
internal struct PendingQueue
{
    private const int SmallRing = 64;

    private PendingRequest[]? _ring;
    private int _head;

    // Barriers mostly pass in their order. So the search for one begins after the previous one, whose place is counted
    // from the first request ever.
    private long _taken;
    private long _afterPassed;

    /// <summary>Requests waiting.</summary>
    public int Count { get; private set; }

    /// <summary>The sum of their <see cref="PendingRequest.ReplyBytes"/>.</summary>
    public long ReplyBytes { get; private set; }

    /// <summary>How many requests fit into the ring.</summary>
    public readonly int Capacity => _ring?.Length ?? 0;

    /// <summary>The oldest request. Only valid if <see cref="Count"/> is above 0.</summary>
    public readonly ref PendingRequest Head => ref this[0];

    // Their lengths are powers of two.
    private static ArrayPool<PendingRequest> Rings => ArrayPool<PendingRequest>.Shared;

    /// <summary>The requests by age; 0 is the oldest.</summary>
    public readonly ref PendingRequest this[int i]
    {
        get
        {
            Invariant.Check((uint)i < (uint)Count);
            return ref _ring![(_head + i) & (_ring.Length - 1)];
        }
    }

    /// <summary>Adds a request at the end.</summary>
    public void Enqueue(in PendingRequest request)
    {
        _ring ??= Rings.Rent(1);
        if (Count == _ring.Length)
        {
            MoveTo(2 * Count);
        }

        _ring[(_head + Count) & (_ring.Length - 1)] = request;
        Count++;
        ReplyBytes += request.ReplyBytes;
    }

    /// <summary>Takes the oldest request away.</summary>
    public PendingRequest Dequeue()
    {
        PendingRequest request = Head;
        _ring![_head] = default;
        _head = (_head + 1) & (_ring.Length - 1);
        _taken++;
        ReplyBytes -= request.ReplyBytes;
        if (--Count == 0)
        {
            Rings.Return(_ring);
            (_ring, _head) = (null, 0);
        }
        else if (_ring.Length > SmallRing && Count < _ring.Length / 4)
        {
            MoveTo(_ring.Length / 2);
        }

        return request;
    }

    /// <summary>The barrier with this ticket has passed. It now waits only for the requests before it.</summary>
    public void Pass(ulong ticket)
    {
        int first = (int)Math.Clamp(_afterPassed - _taken, 0, Count);
        if (!TryPass(ticket, first, Count))
        {
            TryPass(ticket, 0, first);
        }
    }

    private bool TryPass(ulong ticket, int first, int end)
    {
        for (int i = first; i < end; i++)
        {
            ref PendingRequest request = ref this[i];
            if (request.Kind == PendingKind.Barrier && request.Ticket == ticket)
            {
                request.Kind = PendingKind.Local;
                _afterPassed = _taken + i + 1;
                return true;
            }
        }

        return false;
    }

    private void MoveTo(int capacity)
    {
        PendingRequest[] next = Rings.Rent(capacity);
        for (int i = 0; i < Count; i++)
        {
            next[i] = this[i];
        }

        Rings.Return(_ring!, clearArray: true);
        _ring = next;
        _head = 0;
    }
}
