using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Links;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Takes other silos' <see cref="Lifelines"/>. If one is closed in good order, and its silo's port then refuses, that
/// process has ended. This silo then ends the sessions that the lifeline has named.
/// </summary>
/// <param name="configure">Sets the options of a session that may end others.</param>
internal sealed partial class LifelineWatcher(Action<CoordClientOptions> configure)
{
    // The time that a living silo has to find its own address refused, and to give up its locks.
    private static readonly TimeSpan _margin = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _repeat = TimeSpan.FromMilliseconds(100);

    // By then the sessions have timed out anyway.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    /// <summary>Serves the lifelines among the connections that have passed TLS. Orleans gets the rest.</summary>
    public void Accept(IConnectionBuilder port) => port.Use(next => async connection =>
    {
        PipeReader input = connection.Transport.Input;
        ReadOnlySequence<byte> first = (await input.ReadAtLeastAsync(Lifelines.Greeting.Length)).Buffer;
        bool isLifeline = new SequenceReader<byte>(first).IsNext(Lifelines.Greeting);
        input.AdvanceTo(isLifeline ? first.End : first.Start);
        if (!isLifeline)
        {
            await next(connection);
        }
        else if (await HoldAsync(connection.Transport) is [string silo, _, ..] last)
        {
            long[] sessions = Array.ConvertAll(
                last[1..], static id => long.Parse(id, NumberStyles.HexNumber, CultureInfo.InvariantCulture));
            ILogger log = port.ApplicationServices.GetRequiredService<ILoggerFactory>()
                .CreateLogger("Orleans.Coord.Silo");
            // If this fails, the sessions time out.
            EndIfGoneAsync(IPEndPoint.Parse(silo), sessions, port.ApplicationServices, log).Ignore();
        }
    });

    // Returns the words of the last line if the other side closes in good order, and none otherwise.
    private static async Task<string[]> HoldAsync(IDuplexPipe lifeline)
    {
        try
        {
            await lifeline.Output.WriteAsync(Lifelines.Greeting.ToArray());
            using var lines = new StreamReader(lifeline.Input.AsStream(leaveOpen: true));
            string last = "";
            while (await lines.ReadLineAsync() is { } line)
            {
                last = line;
            }

            return last.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException
            or ObjectDisposedException)
        {
            return [];
        }
    }

    private static async Task<bool> AcceptsAsync(IPEndPoint silo)
    {
        using var limit = new CancellationTokenSource(_margin);
        using var socket = new Socket(silo.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        Task connecting = socket.ConnectAsync(silo, limit.Token).AsTask();
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connecting.IsCompletedSuccessfully;
    }

    // Asks until the session is unknown, because an end on its way to the leader is lost if the leader changes.
    private static async Task EndAsync(CoordClient client, long session, CancellationToken limit)
    {
        while (true)
        {
            try
            {
                await client.SendAdminAsync<EndSessionOperation, bool>(new(session), limit);
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.UnknownSession)
            {
                return;
            }
            catch (CoordException e) when (e.Code is CoordErrorCode.ThrottledOp or CoordErrorCode.ConnectionLoss)
            {
                // There is no leader at the moment.
            }

            await Task.Delay(_repeat, limit);
        }
    }

    [LoggerMessage(1181, LogLevel.Warning,
        "The process of the silo at {Silo} has ended without a stop. This silo ends its {Count} sessions, so that its "
        + "singletons, jobs and locks move now. Its last log, or its machine's, says why it ended")]
    private static partial void LogEnded(ILogger logger, IPEndPoint silo, int count);

    private async Task EndIfGoneAsync(IPEndPoint silo, long[] sessions, IServiceProvider services, ILogger log)
    {
        if (!await SiloPort.IsGoneAsync(silo, _margin))
        {
            return;
        }

        using var limit = new CancellationTokenSource(_timeout);
        Task margin = Task.Delay(_margin, CancellationToken.None);
        var options = new CoordClientOptions();
        configure(options);
        await using var client = new CoordClient(options);
        await client.SyncAsync("/", limit.Token);
        await margin;

        // It may be this silo's own proxy that has ended. The group answers at another port, so only a third silo's
        // port shows that the way out works. A container's address may be gone by now, so this needs no second refusal.
        IPEndPoint own = services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint;
        IEnumerable<IPEndPoint> others = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot
            .Members.Values.Where(static one => one.Status == SiloStatus.Active)
            .Select(static one => one.SiloAddress.Endpoint).Except([own, silo]).Take(3);
        if ((await Task.WhenAll(others.Select(AcceptsAsync))).Contains(true) && !await AcceptsAsync(silo))
        {
            LogEnded(log, silo, sessions.Length);
            await Task.WhenAll(sessions.Select(id => EndAsync(client, id, limit.Token)));
        }
    }
}
