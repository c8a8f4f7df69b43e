using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Grains;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.HostileGrains;

/// <summary>Sends messages that Orleans' client library would never send.</summary>
internal sealed class Forger(IServiceProvider services, TimeSpan time) : RawClient(services)
{
    private const int CallsOfConnection = 200;

    private static readonly string[] _grains =
        ["znode", "znodebatch", "znodewatch", "session", "management", "sys.svc.manifest"];

    private static readonly string[] _otherGrains =
        ["other", "replica", "memorystorage", "sys.client", "sys.svc.catalog"];

    private static readonly string[] _orleansInterfaces =
    [
        "IManagementGrain", "IGrainManagementExtension", "IAsyncEnumerableGrainExtension",
        "IClusterManifestSystemTarget", "IGrainCallCancellationExtension", "ICancellationSourcesExtension",
    ];

    // Orleans or our grains read these keys of a request context.
    private static readonly string[] _contextKeys =
    [
        "#CCR", "Ping", "PlacementHintKey", "traceparent", "tracestate", CallerCredentials.ContextKey,
        CallerCredentials.SecretKey,
    ];

    private readonly Random _random = new(13);

    // All arguments of these calls are null or zero.
    private readonly IInvokable[] _calls =
    [
        .. Calls.SelectMany(static types => types)
            .Select(static type => (IInvokable)Activator.CreateInstance(type)!)
            .Where(static call => call.GetType().Assembly == typeof(IZnodeGrain).Assembly
                || _orleansInterfaces.Contains(call.GetInterfaceName().Split('.')[^1])),
    ];

    /// <summary>Calls with odd keys, flags and contexts. A connection's last call has a wrong part.</summary>
    public async Task<Tally> Forgeries()
    {
        var tally = new Tally();
        SiloAddress silo = await FindSiloAsync();

        // The silo disconnects a client for the other calls, so those come only last.
        IInvokable[] taken =
        [
            .. _calls.Where(static call =>
                call.GetInterfaceType().Name is not (nameof(IReplicaGrain) or "ICancellationSourcesExtension")
                && !call.GetType().GetFields().Any(static one => one.FieldType.IsAssignableTo(typeof(IAddressable)))),
        ];
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < time;)
        {
            var client = GrainId.Create("sys.client", $"{_random.NextInt64()}");
            var bytes = new List<byte>(Greeting(client));
            for (int count = _random.Next(CallsOfConnection); count > 0; count--)
            {
                bytes.AddRange(Encode(NewMessage(Any(taken), client, silo)));
            }

            bytes.AddRange(Spoilt(NewMessage(Any(_calls), client, silo)));
            await tally.CountAsync(() => SendAsync(silo.Endpoint, [.. bytes]));
        }

        return tally;
    }

    /// <summary>Calls that expire on their way, for grains that must not stay. Needs a silo of its own.</summary>
    public async Task<Tally> ExpiredCalls()
    {
        var tally = new Tally();
        SiloAddress silo = await FindSiloAsync();
        IManagementGrain counter = Grains.GetGrain<IManagementGrain>(0);
        int before = await counter.GetTotalActivationCount();
        IInvokable[] calls =
        [
            .. _calls.Where(static call =>
                call.GetMethodName() is nameof(IZnodeGrain.ExistsAsync) or nameof(IManagementGrain.GetHosts)),
        ];
        for (int connection = 0; connection < 100; connection++)
        {
            var client = GrainId.Create("sys.client", $"{_random.NextInt64()}");
            var bytes = new List<byte>(Greeting(client));
            for (int count = 0; count < CallsOfConnection; count++)
            {
                IInvokable call = Any(calls);
                object message = NewMessage(call, client, silo);
                // A znode with such a long path has no place, so its grain ends after each call.
                string key = call.GetInterfaceType() == typeof(IZnodeGrain)
                    ? $"/{_random.Next()}".PadRight(1100, 'k')
                    : $"{_random.Next():X}";
                Set(message, "TargetGrain", GrainId.Create(GrainOf(call), key));
                Set(message, "TimeToLive", TimeSpan.FromMilliseconds(_random.Next(1, 20)));
                bytes.AddRange(Encode(message));
            }

            await tally.CountAsync(() => SendAsync(silo.Endpoint, [.. bytes]));
        }

        await tally.CountAsync(async () =>
        {
            for (int tries = 0; await counter.GetTotalActivationCount() - before is > 0 and int left; tries++)
            {
                await (tries < 90 ? Task.Delay(1000) : throw new InvalidOperationException($"{left} grains stay."));
            }
        });
        return tally;
    }

    private static async Task SendAsync(IPEndPoint silo, byte[] bytes)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(silo);
        using var patience = new CancellationTokenSource(TimeSpan.FromMilliseconds(50));
        try
        {
            // The silo drops all that it has not decoded yet when it finds a fault. So the last call comes later.
            await connection.GetStream().WriteAsync(bytes.AsMemory(..^1));
            await Task.Delay(10);
            await connection.GetStream().WriteAsync(bytes.AsMemory(^1..));
            await connection.GetStream().CopyToAsync(Stream.Null, patience.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The silo has disconnected this client, or has found no fault.
        }
    }

    private T Any<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private string GrainOf(IInvokable call)
    {
        Type face = call.GetInterfaceType();
        return face.IsAssignableTo(typeof(IGrainExtension)) ? Any(_grains)
            : face.IsAssignableTo(typeof(IGrain)) ? face.Name[1..^"Grain".Length].ToLowerInvariant()
            : _grains[^1];
    }

    private object NewMessage(IInvokable call, GrainId client, SiloAddress silo)
    {
        string key =
            Any("", "0", "1", "+", "1+@", "/", $"/{_random.Next()}", $"{_random.Next():X}", $"{Guid.NewGuid():N}");
        var target = new GrainId(GrainType.Create(GrainOf(call)), IdSpan.Create(key));
        object message = Request(call, client, target, silo, number: Any(1L, _random.NextInt64()));
        Set(message, "Direction", Any("Request", "OneWay"));
        Set(message, "TimeToLive", Any<TimeSpan?>(null, TimeSpan.FromMilliseconds(_random.Next(-1, 20))));
        Set(message, "RequestContextData", _contextKeys.Where(_ => _random.Next(8) == 0).ToDictionary(
            static name => name, _ => Any<object?>(null, true, 1, key, Guid.NewGuid(), silo, new CallerCredential[1])));
        foreach (string flag in (string[])["IsSystemMessage", "IsReadOnly", "IsAlwaysInterleave", "IsKeepAlive"])
        {
            Set(message, flag, _random.Next(2) == 0);
        }

        return message;
    }

    private byte[] Spoilt(object message)
    {
        (string Name, object? Value) wrong = Any<(string, object?)>(
            ("TargetSilo", null),
            ("TargetSilo", SiloAddress.New(IPAddress.Loopback, _random.Next(1, 100), _random.Next(2))),
            ("TargetGrain", GrainId.Create(Any([.. _grains, .. _otherGrains]), "0")),
            ("SendingGrain", GrainId.Create(Any("sys.client", "znode"), Any("1", "hosted-1"))),
            ("Direction", Any("None", "Response")),
            ("InterfaceVersion", (ushort)_random.Next(10)),
            ("BodyObject", null),
            ("", null));
        if (wrong.Name.Length > 0)
        {
            Set(message, wrong.Name, wrong.Value);
            return Encode(message);
        }

        byte[] bytes = Encode(message);
        bytes[_random.Next(bytes.Length)] ^= (byte)(1 << _random.Next(8));
        return bytes;
    }
}
