using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Takes other silos' <see cref="Lifelines"/>. If one is closed in good order, and its silo's port then refuses, this
/// silo is a witness of that process's end. The second witness ends the named sessions, unless that silo answers.
/// </summary>
internal static partial class LifelineWatcher
{
    private static readonly TimeSpan _staysOpen = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _repeat = TimeSpan.FromMilliseconds(100);

    // By then the sessions have timed out anyway.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    /// <summary>Serves the lifelines among the connections that have passed TLS. Orleans gets the rest.</summary>
    public static void Accept(IConnectionBuilder port) => port.Use(next => async connection =>
    {
        PipeReader input = connection.Transport.Input;
        ReadOnlySequence<byte> first = (await input.ReadAtLeastAsync(Lifelines.Greeting.Length)).Buffer;
        bool isLifeline = new SequenceReader<byte>(first).IsNext(Lifelines.Greeting);
        input.AdvanceTo(first.GetPosition(isLifeline ? Lifelines.Greeting.Length : 0));
        if (!isLifeline)
        {
            await next(connection);
        }
        else if (await HoldAsync(connection) is [string silo, string docket, .. string[] sessions])
        {
            // If this fails, the sessions time out.
            TestifyAsync(SiloAddress.FromParsableString(silo), docket, sessions, port.ApplicationServices).Ignore();
        }
    });

    // Returns the fields of the last line if the other side closes in good order, and none otherwise.
    private static async Task<string[]> HoldAsync(ConnectionContext lifeline)
    {
        try
        {
            using var lines = new StreamReader(lifeline.Transport.Input.AsStream(leaveOpen: true));
            bool isDirect = await lines.ReadLineAsync() == Lifelines.SourceOf(lifeline.RemoteEndPoint);
            await lifeline.Transport.Output.WriteAsync((isDirect ? Lifelines.Direct : Lifelines.Indirect).ToArray());
            string last = "";
            while (await lines.ReadLineAsync() is { } line)
            {
                last = line;
            }

            return isDirect ? last.Split(',') : [];
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException
            or ObjectDisposedException)
        {
            return [];
        }
    }

    private static async Task TestifyAsync(
        SiloAddress silo, string docket, string[] sessions, IServiceProvider services)
    {
        Signs signs = Signs.LifelineClosed | await SiloPort.ProbeAsync(silo.Endpoint, _staysOpen);
        if (services.GetRequiredService<ISiloStatusOracle>().CurrentStatus != SiloStatus.Active
            || !services.GetRequiredService<Liveness>().MayTestify(silo, signs))
        {
            return;
        }

        using var limit = new CancellationTokenSource(_timeout);
        var own = services.GetRequiredService<Lifelines>();
        (CoordClient client, string path) = (own.Client, $"{own.Folder}/{docket}");
        // Each witness writes the docket once, so its version counts them.
        CoordResult<Stat> written = await client.TrySetAsync(path, default, cancellationToken: limit.Token);
        if (!written.Succeeded || Liveness.GraceAfter(written.Value.Version) is not { } grace)
        {
            return;
        }

        await Task.Delay(grace, limit.Token);
        if ((await client.TryDeleteAsync(path, cancellationToken: limit.Token)).Succeeded)
        {
            ILogger log = services.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Coord.Silo");
            LogEnded(log, silo.Endpoint, sessions.Length);
            await Task.WhenAll(sessions.Select(id =>
                EndAsync(client, long.Parse(id, NumberStyles.HexNumber, CultureInfo.InvariantCulture), limit.Token)));
        }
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
}
