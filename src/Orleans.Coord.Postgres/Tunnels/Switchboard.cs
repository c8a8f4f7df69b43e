using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;

namespace Orleans.Coord.Postgres;

/// <summary>
/// One process's connections through the database. It opens and accepts <see cref="Tunnel"/>s, and moves the rows of
/// all of them, one exchange at a time. A process is asked for a tunnel by a row at its door, a link whose id follows
/// from its address.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA2213", Justification = "Neither holds a resource.")]
internal sealed class Switchboard : IDisposable
{
    // Without a tunnel, only the door is polled. Whoever knocks waits for this.
    private const int DoorMs = 1000;

    // The pause between two polls grows to this. It is shorter than a probe of the owner may take.
    private const int IdleMs = 250;

    // With notifications, polls only find what a lost one has left. A missing table is looked for as rarely.
    private const int RarelyMs = 5000;

    // So many exchanges with rows in quick succession are load, and not the silos' probes.
    private const int BusyStreak = 4;

    private const int SweepMs = 60_000;

    private readonly MessageTable _table;
    private readonly Doorbell _bell;
    private readonly string _cluster;
    private readonly string _address;
    private readonly Guid _door;
    private readonly ConcurrentDictionary<Guid, (Tunnel Tunnel, Task Running)> _tunnels = [];
    private readonly ConcurrentQueue<(MessageRow Row, string Peer, TaskCompletionSource<bool> Sent)> _waiting = [];
    private readonly SemaphoreSlim _wake = new(0);
    private readonly CancellationTokenSource _stop = new();
    private Task _listening = Task.CompletedTask;
    private bool _isChecked;
    private volatile bool _lacksTable;
    private long _sweptMs = long.MinValue / 2;

    /// <param name="database">Has the table.</param>
    /// <param name="cluster">Whose process this is.</param>
    /// <param name="address">What the others call this process. It has no blank.</param>
    public Switchboard(Database database, string cluster, string address)
    {
        (_table, _cluster, _address) = (new MessageTable(database), cluster, address);
        _door = DoorOf(address);
        _bell = new Doorbell(database, ChannelOf(address), Wake);
    }

    /// <summary>Whether the table is known to be missing, or closed to this account.</summary>
    public bool LacksTable => _lacksTable;

    public bool IsClosed => _stop.IsCancellationRequested;

    /// <summary>Whether it is told of rows, and need not poll.</summary>
    public bool IsNotified => _bell.IsHeard;

    /// <summary>Those that are open, or being opened.</summary>
    public IEnumerable<Tunnel> Tunnels => _tunnels.Select(static one => one.Value.Tunnel);

    /// <summary>Begins to move rows.</summary>
    /// <param name="accept">Gets each tunnel that another process opens. It returns false to refuse it.</param>
    public void Start(Func<Tunnel, bool> accept) => Task.Run(() => RunAsync(accept)).Ignore();

    /// <summary>Opens a tunnel, and waits until the other process has accepted it.</summary>
    /// <exception cref="IOException">It has refused, or the database has failed.</exception>
    public async Task<Tunnel> OpenAsync(string peer, TunnelKind kind, CancellationToken cancelled)
    {
        (Guid inbound, Guid outbound) = (Guid.NewGuid(), Guid.NewGuid());
        var tunnel = new Tunnel(this, kind, peer, inbound, outbound);
        Add(tunnel);
        try
        {
            byte[] request = Encoding.UTF8.GetBytes($"{kind} {_address} {outbound} {inbound}");
            var knock = new MessageRow(
                DoorOf(peer), BitConverter.ToInt64(inbound.ToByteArray()) & long.MaxValue, request);
            if (!await SendAsync(knock, peer).WaitAsync(cancelled))
            {
                throw new IOException("The database does not take messages.");
            }

            return await tunnel.Accepted.WaitAsync(cancelled) ? tunnel : throw new IOException($"{peer} has hung up.");
        }
        catch
        {
            tunnel.Abort();
            throw;
        }
    }

    /// <summary>
    /// Sends a row with the next exchange. Returns false if that has failed, and has ended all tunnels.
    /// </summary>
    public Task<bool> SendAsync(MessageRow row, string peer)
    {
        var sent = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting.Enqueue((row, peer, sent));
        Wake();
        if (IsClosed)
        {
            FailWaiting();
        }

        return sent.Task;
    }

    /// <summary>Lets the next exchange begin at once.</summary>
    public void Wake()
    {
        if (_wake.CurrentCount == 0)
        {
            _wake.Release();
        }
    }

    /// <summary>Ends all tunnels, and tells the other sides unless that takes long.</summary>
    public async Task CloseAsync()
    {
        AbortAll();
        await Task.WhenAll(_tunnels.Values.Select(static one => one.Running)).WaitAsync(TimeSpan.FromSeconds(1))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Dispose();
    }

    public void Dispose()
    {
        _stop.Cancel();
        AbortAll();
        FailWaiting();
    }

    private Guid DoorOf(string address) =>
        new(SHA256.HashData(Encoding.UTF8.GetBytes($"{_cluster} {address}")).AsSpan(0, 16));

    private string ChannelOf(string address) => $"coord_{DoorOf(address):N}";

    private void AbortAll() => Tunnels.ToList().ForEach(static tunnel => tunnel.Abort());

    private void FailWaiting()
    {
        while (_waiting.TryDequeue(out var one))
        {
            one.Sent.TrySetResult(false);
        }
    }

    private void Add(Tunnel tunnel)
    {
        var run = new Task<Task>(async () =>
        {
            await tunnel.RunAsync();
            _tunnels.TryRemove(tunnel.Inbound, out _);
        });
        _tunnels[tunnel.Inbound] = (tunnel, run.Unwrap());
        run.Start(TaskScheduler.Default);
    }

    private async Task RunAsync(Func<Tunnel, bool> accept)
    {
        (int pauseMs, int streak) = (0, 0);
        while (true)
        {
            await _wake.WaitAsync(pauseMs, _stop.Token);
            Task<(int Sent, int Taken)> exchange = ExchangeAsync(accept);
            await ((Task)exchange).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!exchange.IsCompletedSuccessfully)
            {
                // The log's owner reports a database that is away.
                _isChecked = false;
                Tunnels.ToList().ForEach(static tunnel => tunnel.End());
                await Task.Delay(IdleMs, _stop.Token);
                pauseMs = DoorMs;
                continue;
            }

            if (_listening.IsCompleted && HasOpenTunnel())
            {
                _listening = Task.Run(() => _bell.RunAsync(HasOpenTunnel, _stop.Token));
            }

            (int sent, int taken) = await exchange;
            streak = sent + taken > 0 ? streak + 1 : pauseMs >= IdleMs ? 0 : streak;
            pauseMs = taken >= MessageTable.RowsAtOnce ? 0
                : _lacksTable || _bell.IsHeard ? RarelyMs
                : _tunnels.IsEmpty ? DoorMs
                : NextPoll(pauseMs, hadRows: sent + taken > 0, isBusy: streak >= BusyStreak);
        }
    }

    // An answer usually follows within milliseconds. Under load it pays to ask for it often.
    private static int NextPoll(int lastMs, bool hadRows, bool isBusy)
    {
        if (hadRows)
        {
            return isBusy ? 0 : 4;
        }

        return Math.Clamp(lastMs * (isBusy ? 2 : 4), 1, IdleMs);
    }

    private bool HasOpenTunnel() =>
        Tunnels.Any(static tunnel => tunnel.Accepted is { IsCompleted: true, Result: true });

    private async Task<(int Sent, int Taken)> ExchangeAsync(Func<Tunnel, bool> accept)
    {
        List<(MessageRow Row, string Peer, TaskCompletionSource<bool> Sent)> sending = [];
        while (_waiting.TryDequeue(out var one))
        {
            sending.Add(one);
        }

        try
        {
            // A statement that fails would fill the database's log.
            if (!_isChecked)
            {
                _isChecked = await _table.IsUsableAsync();
                _lacksTable = !_isChecked;
            }

            if (_lacksTable)
            {
                return (0, 0);
            }

            List<(string, string)> notes =
                [.. sending.Select(static one => one.Peer).Distinct().Select(peer => (ChannelOf(peer), ""))];
            if (_bell.TryAsk(sendsRows: sending.Count > 0))
            {
                notes.Add((ChannelOf(_address), Doorbell.Echo));
            }

            List<MessageRow> taken =
                await _table.ExchangeAsync([.. sending.Select(static one => one.Row)], [.. notes], [.. Wanted()]);
            sending.ForEach(static one => one.Sent.TrySetResult(true));
            Deliver(taken, accept);
            SweepIfDue(hasSent: sending.Count > 0);
            return (sending.Count, taken.Count);
        }
        finally
        {
            sending.ForEach(static one => one.Sent.TrySetResult(false));
        }
    }

    private IEnumerable<(Guid Link, long Next)> Wanted()
    {
        yield return (_door, 0);
        foreach (Tunnel tunnel in Tunnels)
        {
            if (tunnel.Wanted is long next)
            {
                yield return (tunnel.Inbound, next);
            }
        }
    }

    private void Deliver(List<MessageRow> taken, Func<Tunnel, bool> accept)
    {
        foreach (IGrouping<Guid, MessageRow> link in taken.GroupBy(static row => row.Link))
        {
            if (link.Key == _door)
            {
                link.ToList().ForEach(knock => Answer(knock, accept));
            }
            else if (_tunnels.TryGetValue(link.Key, out var known))
            {
                known.Tunnel.Receive(link);
            }
        }
    }

    // A later release may add words at the end.
    private void Answer(MessageRow knock, Func<Tunnel, bool> accept)
    {
        if (Encoding.UTF8.GetString(knock.Payload).Split(' ') is not [var word, var peer, var first, var second, ..]
            || !Enum.TryParse(word, out TunnelKind kind) || !Guid.TryParse(first, out Guid inbound)
            || !Guid.TryParse(second, out Guid outbound))
        {
            return;
        }

        var tunnel = new Tunnel(this, kind, peer, inbound, outbound);
        if (accept(tunnel))
        {
            tunnel.Accept();
        }
        else
        {
            tunnel.Abort();
        }

        Add(tunnel);
    }

    private void SweepIfDue(bool hasSent)
    {
        if (hasSent && Environment.TickCount64 - _sweptMs > SweepMs)
        {
            _sweptMs = Environment.TickCount64;
            _table.SweepAsync().Ignore();
        }
    }
}
