using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ChaosApplication;

/// <summary>What an application does to itself, when the harness asks for it.</summary>
public static class Mishaps
{
    /// <summary>With <c>failStart=true</c>, the start fails. Call it after all other services.</summary>
    public static void AddFailingStart(this IServiceCollection services, IConfiguration given)
    {
        if (given.GetValue<bool>("failStart"))
        {
            services.AddHostedService<FailingService>();
        }
    }

    /// <summary>Each SIGWINCH blocks the thread pool for <c>blockSeconds</c>.</summary>
    public static IDisposable? BlockPoolOnSignal(IConfiguration given) => OperatingSystem.IsWindows()
        ? null
        : PosixSignalRegistration.Create(
            PosixSignal.SIGWINCH, _ => BlockPool(TimeSpan.FromSeconds(given.GetValue<int>("blockSeconds"))));

    /// <summary>Tells the harness if work begins in an application that has not started.</summary>
    public static void RequireStarted(IHostApplicationLifetime lifetime, string work)
    {
        if (!lifetime.ApplicationStarted.IsCancellationRequested)
        {
            Facts.Print("before-start", Stopwatch.GetTimestamp(), work);
        }
    }

    // As code does that waits for tasks synchronously. Each thread that the pool adds finds such work, too.
    private static void BlockPool(TimeSpan time)
    {
        long begun = Stopwatch.GetTimestamp();
        for (int i = 0; i < 1000; i++)
        {
            ThreadPool.UnsafeQueueUserWorkItem(
                _ => Thread.Sleep((int)Math.Max(0, (time - Stopwatch.GetElapsedTime(begun)).TotalMilliseconds)), null);
        }
    }

    private sealed class FailingService : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            await Task.Delay(TimeSpan.FromSeconds(3), cancellationToken);
            Facts.Print("start-fails", Stopwatch.GetTimestamp(), "-");
            throw new InvalidOperationException("This release cannot start.");
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
