using System.Net.Sockets;
using Orleans.Coord.Grains;
using Orleans.Coord.Testing;
using Orleans.Runtime.Placement;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.HostileGrains;

/// <summary>Makes Orleans itself keep calls and answers, where no grain counts them.</summary>
internal sealed class Hoarder(IServiceProvider services, TimeSpan time) : RawClient(services)
{
    private const string Cancel = "CancelRequestAsync";

    private readonly Lock _encoding = new();
    private SiloAddress? _silo;
    private SiloAddress? _hint;
    private Func<GrainId> _newName = static () => New("sys.client");
    private int _keys;

    public Func<Task<Tally>>[] All =>
    [
        HoardedForTwin, HoardedForAbsent, HoardedAtReplicas, HoardedCancels, HoardedSteps, HoardedStreams,
        HoardedElsewhere, HoardedValues, HoardedTexts, HoardedKeys, HoardedHugeKeys, HoardedCounts, HoardedTypes,
        HoardedNames, HoardedHashes, HoardedLists,
    ];

    /// <summary>A second connection with the same name gets the answers, and does not read them.</summary>
    public Task<Tally> HoardedForTwin() => FloodAsync(2, Echoes, hasTwin: true);

    /// <summary>Each client leaves before it has read its answers.</summary>
    public Task<Tally> HoardedForAbsent() => FloodAsync(32, client => Echoes(client).Take(200), reads: false);

    /// <summary>A cancellation waits three seconds for its call. These let no other call pass meanwhile.</summary>
    public Task<Tally> HoardedAtReplicas() => FloodAsync(1, client => Enumerable.Range(0, int.MaxValue).Select(
        i => Bytes(Call(Cancel), client, GrainId.Create("replica", $"{(i % 3) + 1}"), contextBytes: 40_000)));

    /// <summary>Each cancellation looks at all others of its grain.</summary>
    public Task<Tally> HoardedCancels() => FloodAsync(2, client => Endless(
        Bytes(Call(Cancel), client, New("session")), Bytes(Call(Cancel), client, GrainId.Create("management", "0"))));

    /// <summary>Many calls wait for the same step of a stream.</summary>
    public Task<Tally> HoardedSteps() => FloodAsync(2, client =>
    {
        GrainId grain = New("znodewatch");
        return Endless(Bytes(Call("MoveNext<T>"), client, grain, contextBytes: 40_000))
            .Prepend(Bytes(StartOfStream(), client, grain));
    });

    /// <summary>Each stream keeps the context of its first call.</summary>
    public Task<Tally> HoardedStreams() => FloodAsync(2, client => Enumerable.Range(0, int.MaxValue).Select(
        _ => Bytes(StartOfStream(), client, New("znodewatch"), contextBytes: 45_000)));

    /// <summary>The same, with a hint that places the streams on another silo.</summary>
    public async Task<Tally> HoardedElsewhere()
    {
        int own = (await FindSiloAsync()).Endpoint.Port;
        MembershipEntry[] silos = await Grains.GetGrain<IManagementGrain>(0).GetDetailedHosts(onlyActive: true);
        _hint = silos.FirstOrDefault(silo => silo.ProxyPort != own)?.SiloAddress;
        return await HoardedStreams();
    }

    /// <summary>Short messages that become many objects.</summary>
    public Task<Tally> HoardedValues()
    {
        ZnodeRead[] reads = [.. Enumerable.Range(0, 600_000).Select(static _ => ZnodeRead.Data(new string('/', 1)))];
        IInvokable call = Call(nameof(IZnodeBatchGrain.ReadAsync), [reads]);
        return FloodAsync(8, client => Endless(Bytes(call, client, GrainId.Create("znodebatch", "1"))));
    }

    /// <summary>Cancellations that name a huge caller.</summary>
    public Task<Tally> HoardedTexts()
    {
        IInvokable call = Call(Cancel, GrainId.Create("sys.client", new string('c', 5_000_000)));
        return FloodAsync(2, client => Endless(Bytes(call, client, New("session"))));
    }

    /// <summary>Calls with long keys, which expire while their grains start.</summary>
    public Task<Tally> HoardedKeys() => FloodAsync(4, client => ExpiringCalls(client, 60_000));

    /// <summary>The same with keys of megabytes.</summary>
    public Task<Tally> HoardedHugeKeys() => FloodAsync(4, client => ExpiringCalls(client, 8_000_000));

    /// <summary>Each of these calls reads the table of silos, and then calls every silo.</summary>
    public Task<Tally> HoardedCounts() => FloodAsync(4, client => Endless(Bytes(
        Call(nameof(IManagementGrain.GetTotalActivationCount)), client, GrainId.Create("management", "0"),
        contextBytes: 500_000)));

    /// <summary>Each connection calls as a new type of client, with the hash of the real type.</summary>
    public Task<Tally> HoardedTypes()
    {
        byte[] name = [.. "sys.client"u8, .. new byte[480]];
        var type = new GrainType(IdSpan.UnsafeCreate(name, GrainType.Create("sys.client").GetHashCode()));
        return FloodAsync(8, client =>
        {
            // Orleans' encoder would keep each type in this process too.
            byte[] call = Exists(new GrainId(type, client.Key), IdSpan.Create("/"));
            Random.Shared.NextBytes(call.AsSpan(call.AsSpan().IndexOf(name) + name.Length - 8, 8));
            return [call];
        });
    }

    /// <summary>Each connection has a new name. All names have the same hash.</summary>
    public Task<Tally> HoardedNames()
    {
        _newName = () => new GrainId(GrainType.Create("sys.client"), EqualHashes.Key(Interlocked.Increment(ref _keys)));
        return FloodAsync(8, client => [Exists(client, IdSpan.Create("/"))]);
    }

    /// <summary>Each call has a new key. All keys have the same hash.</summary>
    public Task<Tally> HoardedHashes() => FloodAsync(16, client => Enumerable.Range(0, int.MaxValue).Select(
        _ => Exists(client, EqualHashes.Key(Interlocked.Increment(ref _keys), bytes: 1008))));

    /// <summary>Short names take much more memory as objects than in a reply. Streams fill the rest.</summary>
    public async Task<Tally> HoardedLists()
    {
        const string Letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ012";
        await Grains.GetGrain<IZnodeBatchGrain>(0).WriteAsync(
        [
            ZnodeWrite.Create("/l", []),
            .. from first in Letters from second in Letters select ZnodeWrite.Create($"/l/{first}{second}", []),
        ]);

        // A silo with 512 MiB refuses the first one. The second one is just below its limit.
        IInvokable[] calls = [.. ((int[])[400, 200]).Select(count => Call(
            nameof(IZnodeBatchGrain.ReadAsync), [Enumerable.Repeat(ZnodeRead.Children("/l"), count).ToArray()]))];
        Task<Tally> lists = FloodAsync(32, client => Enumerable.Range(1, 100).Select(i => Bytes(
            calls[i % 2], client, GrainId.Create("znodebatch", $"{Interlocked.Increment(ref _keys) % 4096:X}"))),
            hasTwin: true, stays: true);
        await HoardedStreams();
        return await lists;
    }

    private static GrainId New(string type) => GrainId.Create(type, $"{Guid.NewGuid():N}");

    private static IEnumerable<byte[]> Endless(params byte[][] calls) =>
        Enumerable.Repeat(calls, int.MaxValue).SelectMany(static same => same);

    private static IInvokable StartOfStream() =>
        Call("StartEnumeration<T>", Guid.Empty, Call(nameof(IZnodeWatchGrain.ReadAsync), "/hoarded"));

    // The first argument tells methods of the same name apart.
    private static IInvokable Call(string method, params object[] arguments)
    {
        var call = (IInvokable)Activator.CreateInstance(Calls[method].First(
            type => arguments.Length == 0 || type.GetField("arg0")?.FieldType == arguments[0].GetType()))!;
        for (int i = 0; i < arguments.Length; i++)
        {
            call.SetArgument(i, arguments[i]);
        }

        return call;
    }

    private IEnumerable<byte[]> ExpiringCalls(GrainId client, int keyBytes) =>
        Enumerable.Range(0, int.MaxValue).Select(i => Bytes(
            Call(nameof(IZnodeGrain.ExistsAsync)), client,
            GrainId.Create("znode", $"/{Guid.NewGuid()}".PadRight(keyBytes, 'k')), lifeMs: 1 + (i % 20)));

    private byte[] Exists(GrainId client, IdSpan path) =>
        Bytes(Call(nameof(IZnodeGrain.ExistsAsync)), client, new GrainId(GrainType.Create("znode"), path));

    // An answer repeats the key of its grain.
    private IEnumerable<byte[]> Echoes(GrainId client) =>
        Endless(Bytes(Call("MoveNext<T>"), client, GrainId.Create("znode", "/".PadRight(60_000, 'k'))));

    private byte[] Bytes(IInvokable call, GrainId client, GrainId target, int contextBytes = 0, int? lifeMs = null)
    {
        object message = Request(call, client, target, _silo!);
        Set(message, "RequestContextData", new Dictionary<string, object?>
        {
            ["k"] = new byte[contextBytes],
            [IPlacementDirector.PlacementHintKey] = _hint,
        });
        Set(message, "TimeToLive", lifeMs * TimeSpan.FromMilliseconds(1));
        lock (_encoding)
        {
            return Encode(message);
        }
    }

    private async Task<Tally> FloodAsync(
        int clients, Func<GrainId, IEnumerable<byte[]>> callsOf, bool hasTwin = false, bool reads = true,
        bool stays = false)
    {
        var tally = new Tally();
        _silo = await FindSiloAsync();
        using var end = new CancellationTokenSource(time);
        await Task.WhenAll(Enumerable.Range(0, clients).Select(_ => Task.Run(async () =>
        {
            while (!end.IsCancellationRequested)
            {
                await tally.CountAsync(() => SendAsync(callsOf, hasTwin, reads, stays, end.Token));
            }
        })));
        return tally;
    }

    private async Task SendAsync(
        Func<GrainId, IEnumerable<byte[]>> callsOf, bool hasTwin, bool reads, bool stays, CancellationToken end)
    {
        GrainId client = _newName();
        try
        {
            await using NetworkStream first = await GreetAsync(client, end);
            await using NetworkStream? twin = hasTwin ? await GreetAsync(client, end) : null;
            (reads ? first.CopyToAsync(Stream.Null, end) : Task.CompletedTask).Ignore();
            foreach (byte[] call in callsOf(client))
            {
                await first.WriteAsync(call, end);
            }

            await Task.Delay(stays ? Timeout.Infinite : 0, end);
        }
        catch (IOException)
        {
            // The silo has disconnected this client.
            await Task.Delay(10, end);
        }
    }

    private async Task<NetworkStream> GreetAsync(GrainId client, CancellationToken end)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(_silo!.Endpoint, end);
        var stream = new NetworkStream(socket, ownsSocket: true);
        await stream.WriteAsync(Greeting(client), end);
        await stream.ReadExactlyAsync(new byte[1], end);
        return stream;
    }
}
