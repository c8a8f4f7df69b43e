using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Orleans.Coord.Gateway;

/// <summary>Sends the admin port's costly answers, a few at a time.</summary>
/// <param name="lists">The line for lists.</param>
/// <param name="wire">Logs callers that are too slow.</param>
internal sealed class AdminAnswers(AnswerLine lists, AdminWire wire)
{
    // A caller is idle if it reads fewer than LeastBytes in IdleSeconds. Only Linux reports its progress.
    private const int LeastBytes = 64 << 10;
    private const int IdleSeconds = 2;

    // The words have another line, so that thousands of them cannot delay Prometheus.
    private readonly AnswerLine _figures = new();

    /// <summary>Sends all figures. They are small, so the next caller need not wait until they are read.</summary>
    public async Task SendFiguresAsync<T>(HttpContext context, Func<Task<T>> compose, Func<T, Task> send)
    {
        Task sent = Task.CompletedTask;
        if (!await _figures.TryRunAsync(async () => sent = send(await compose()), context.RequestAborted))
        {
            context.Abort();
        }

        await sent;
    }

    /// <summary>Sends a list. It stays in memory until it is read, so the caller keeps its place meanwhile.</summary>
    public async Task SendListAsync(HttpContext context, string name, Func<Task<JsonObject>> compose)
    {
        bool isServed = await lists.TryRunAsync(
            async () => await WaitForReaderAsync(context, context.WriteJsonAsync(await compose())),
            context.RequestAborted);
        if (!isServed)
        {
            await context.WriteErrorAsync(name, StatusCodes.Status503ServiceUnavailable, AnswerLine.Refusal);
        }
    }

    private async Task WaitForReaderAsync(HttpContext context, Task sent)
    {
        Socket socket = context.Features.Get<IConnectionSocketFeature>()!.Socket;
        (int Second, long Bytes) progress = default;
        for (int seconds = 0; !sent.IsCompleted; seconds++)
        {
            long bytes = KernelQueue.Delivered(socket);
            progress = bytes - progress.Bytes >= LeastBytes ? (seconds, bytes) : progress;
            bool isIdle = OperatingSystem.IsLinux() && seconds - progress.Second >= IdleSeconds;
            if (seconds >= CoordLimits.MaxAdminReadSeconds || (isIdle && lists.IsWanted))
            {
                wire.NoteOverLimit(
                    new IPEndPoint(context.Connection.RemoteIpAddress!, context.Connection.RemotePort),
                    $"it took more than {seconds} s to read a list from the admin port");
                context.Abort();
                break;
            }

            await sent.WaitAsync(TimeSpan.FromSeconds(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await sent;
    }
}
