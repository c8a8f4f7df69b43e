using System.Globalization;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;
using Orleans.Coord.Replication;

namespace Orleans.Coord.SiloHost;

/// <summary>
/// Tells systemd, if that started this process, that the silo serves, that its replica lives, and that it stops
/// (sd_notify(3)). Otherwise does nothing.
/// </summary>
internal sealed class ServiceManager : IAsyncDisposable
{
    private static readonly ServiceState _alive = new("WATCHDOG=1");

    /// <summary>
    /// Whether systemd started this process, so that its output goes to the journal. The library looks at the parent
    /// process instead, which a confined service cannot see.
    /// </summary>
    public static bool IsService { get; } = Environment.GetEnvironmentVariable("SYSTEMD_EXEC_PID")
        == Environment.ProcessId.ToString(CultureInfo.InvariantCulture);

    private readonly SystemdNotifier _systemd = new();
    private readonly CancellationTokenSource _stop = new();
    private Task _watch = Task.CompletedTask;

    /// <summary>
    /// Whether a service manager waits for <see cref="Ready"/>. <see cref="IsService"/> cannot tell before systemd 248.
    /// </summary>
    public bool AwaitsReport => _systemd.IsEnabled;

    /// <summary>
    /// Reports to systemd that the silo serves, and from then on that it lives, for as long as <paramref name="probe"/>
    /// answers.
    /// </summary>
    /// <param name="probe">Completes once the replica has answered. A replica that hangs never does.</param>
    public void Ready(Func<Task> probe)
    {
        if (!_systemd.IsEnabled)
        {
            return;
        }

        Notify(ServiceState.Ready);
        if (WatchdogTime() is { } time)
        {
            _watch = WatchAsync(probe, time / 3);
        }
    }

    /// <summary>Reports that the silo is stopping. This may take as long as the transfer of leadership.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_systemd.IsEnabled)
        {
            Notify(ServiceState.Stopping);
        }

        await _stop.CancelAsync();
        await _watch;
        _stop.Dispose();
    }

    private void Notify(ServiceState state)
    {
        try
        {
            _systemd.Notify(state);
        }
        catch (SocketException e)
        {
            // The next sign of life may still come in time.
            Terminal.PrintError(
                $"coord: cannot report {state} to systemd: {e.Message}. If this lasts, systemd may restart the silo. "
                + "Check that it can reach the socket in NOTIFY_SOCKET");
        }
    }

    private async Task WatchAsync(Func<Task> probe, TimeSpan period)
    {
        using var timer = new PeriodicTimer(period);
        try
        {
            while (await timer.WaitForNextTickAsync(_stop.Token))
            {
                await probe().WaitAsync(_stop.Token);
                Notify(_alive);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or StorageException)
        {
            // The silo or its replica has stopped, so nothing is left to watch.
        }
    }

    // After this time without a sign of life, systemd kills the silo; null if it does not watch this process.
    private static TimeSpan? WatchdogTime()
    {
        string? process = Environment.GetEnvironmentVariable("WATCHDOG_PID");
        bool isMeant = string.IsNullOrEmpty(process)
            || process == Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
        return isMeant && long.TryParse(
            Environment.GetEnvironmentVariable("WATCHDOG_USEC"), CultureInfo.InvariantCulture, out long microseconds)
            && microseconds > 0
            ? TimeSpan.FromMicroseconds(microseconds)
            : null;
    }
}
