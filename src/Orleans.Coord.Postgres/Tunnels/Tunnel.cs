using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Orleans.Coord.Postgres;

/// <summary>What a tunnel leads to.</summary>
internal enum TunnelKind
{
    /// <summary>Orleans' port for other silos.</summary>
    Silo,

    /// <summary>The owner of the log, which speaks ZooKeeper's protocol.</summary>
    Client,
}

/// <summary>
/// One connection through the database. Each direction is a link of numbered rows. Like a socket, it delivers all bytes
/// in order or ends: a missing row ends it. The side that was asked begins its link with a row that only says yes.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA2213", Justification = "The source has no timer.")]
internal sealed class Tunnel : ConnectionContext
{
    private const int MostRowBytes = 256 << 10;

    // The database may be away for a while. The other side must still learn that this one has gone.
    private const int Goodbyes = 30;

    private static readonly PipeOptions _buffers = new(
        pauseWriterThreshold: 1 << 20, resumeWriterThreshold: 1 << 19, useSynchronizationContext: false);

    private readonly Switchboard _board;
    private readonly Guid _outbound;
    private readonly Pipe _incoming = new(_buffers);
    private readonly Pipe _outgoing = new(_buffers);
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closed = new();
    private readonly TaskCompletionSource<bool> _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _flush = Task.CompletedTask;
    private long _nextIn;
    private long _nextOut;
    private long _usedAtMs = Environment.TickCount64;
    private bool _hasEnded;
    private volatile bool _hasPeerEnded;

    /// <param name="board">Moves its rows.</param>
    /// <param name="kind">What it leads to.</param>
    /// <param name="peer">The address of the other process.</param>
    /// <param name="inbound">The link that this side reads.</param>
    /// <param name="outbound">The link that it writes.</param>
    public Tunnel(Switchboard board, TunnelKind kind, string peer, Guid inbound, Guid outbound)
    {
        (_board, Kind, Peer, Inbound, _outbound) = (board, kind, peer, inbound, outbound);
        (ConnectionId, ConnectionClosed) = ($"{inbound:N}", _closed.Token);
        Transport = new Duplex(_incoming.Reader, _outgoing.Writer);
    }

    public TunnelKind Kind { get; }

    /// <summary>The address of the other process.</summary>
    public string Peer { get; }

    /// <summary>The link that this side reads.</summary>
    public Guid Inbound { get; }

    /// <summary>Whether the other side has said yes. False once the tunnel has ended without that.</summary>
    public Task<bool> Accepted => _accepted.Task;

    /// <summary>How long ago it has last carried something.</summary>
    public long QuietMs => Environment.TickCount64 - Volatile.Read(ref _usedAtMs);

    /// <summary>The number of the row that it wants next; null if it has ended, or its reader lags behind.</summary>
    public long? Wanted
    {
        get
        {
            lock (_gate)
            {
                return _hasEnded || !_flush.IsCompleted ? null : _nextIn;
            }
        }
    }

    public override string ConnectionId { get; set; }

    public override IFeatureCollection Features { get; } = new FeatureCollection();

    public override IDictionary<object, object?> Items { get; set; } = new ConnectionItems();

    public override IDuplexPipe Transport { get; set; }

    /// <summary>Says yes to the side that has asked for this tunnel.</summary>
    public void Accept()
    {
        _accepted.TrySetResult(true);
        _board.SendAsync(new(_outbound, _nextOut++, [1]), Peer).Ignore();
    }

    /// <summary>Sends what is written, until either side ends. Never fails.</summary>
    public async Task RunAsync()
    {
        PipeReader written = _outgoing.Reader;
        try
        {
            await SendAllAsync(written);
        }
        catch (Exception)
        {
            // The writer has failed, and its pipe throws whatever it was given.
        }

        await written.CompleteAsync();
        End();
        for (int tries = 0; tries < Goodbyes && !_hasPeerEnded && !_board.IsClosed; tries++)
        {
            if (await _board.SendAsync(new(_outbound, _nextOut, []), Peer))
            {
                break;
            }
        }
    }

    /// <summary>Takes rows of the inbound link, in the order of their numbers.</summary>
    public void Receive(IEnumerable<MessageRow> rows)
    {
        Volatile.Write(ref _usedAtMs, Environment.TickCount64);
        lock (_gate)
        {
            foreach (MessageRow row in rows.TakeWhile(_ => !_hasEnded))
            {
                _hasPeerEnded = row.Payload.Length == 0;
                if (_hasPeerEnded || row.Number != _nextIn++)
                {
                    End();
                }
                else if (!_accepted.TrySetResult(true))
                {
                    _incoming.Writer.Write(row.Payload);
                }
            }

            if (!_hasEnded && (_flush = _incoming.Writer.FlushAsync().AsTask()) is { IsCompleted: false })
            {
                _ = _flush.ContinueWith(_ => _board.Wake(), TaskScheduler.Default);
            }
        }
    }

    /// <summary>Takes nothing more. The reader gets what has come so far, and then the end of the stream.</summary>
    public void End()
    {
        lock (_gate)
        {
            if (!_hasEnded)
            {
                _hasEnded = true;
                _accepted.TrySetResult(false);
                _incoming.Writer.Complete();
                _outgoing.Reader.CancelPendingRead();
            }
        }
    }

    public override void Abort(ConnectionAbortedException abortReason)
    {
        End();
        _closed.CancelAsync().Ignore();
    }

    public override ValueTask DisposeAsync()
    {
        Abort();
        return base.DisposeAsync();
    }

    // What was written before this side has ended is still sent, as a socket would.
    private async Task SendAllAsync(PipeReader written)
    {
        while (true)
        {
            ReadResult read = await written.ReadAsync();
            for (ReadOnlySequence<byte> rest = read.Buffer; !rest.IsEmpty && !_hasPeerEnded;)
            {
                byte[] payload = rest.Slice(0, Math.Min(rest.Length, MostRowBytes)).ToArray();
                rest = rest.Slice(payload.Length);
                Volatile.Write(ref _usedAtMs, Environment.TickCount64);
                if (!await _board.SendAsync(new(_outbound, _nextOut++, payload), Peer))
                {
                    return;
                }
            }

            written.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted || read.IsCanceled)
            {
                return;
            }
        }
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
