using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Messaging;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.HostileGrains;

/// <summary>Sends messages that Orleans' client library would never send. Orleans' own encoder writes them.</summary>
internal sealed class Forger(IServiceProvider services, TimeSpan time)
{
    private const int CallsOfConnection = 200;

    private static readonly string[] _grains =
        ["znode", "znodebatch", "znodewatch", "session", "replica", "management", "sys.svc.manifest"];

    private static readonly string[] _otherGrains = ["other", "memorystorage", "sys.client", "sys.svc.catalog"];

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
    private readonly object _encoder = services.GetRequiredService(Internal("Messaging.MessageSerializer"));

    // Orleans generates a class for each method. All arguments of these calls are null or zero.
    private readonly IInvokable[] _calls =
    [
        .. new[] { typeof(IZnodeGrain), typeof(IGrain), typeof(IManagementGrain) }
            .SelectMany(static type => type.Assembly.GetTypes())
            .Where(static type => type.Name.StartsWith("Invokable_", StringComparison.Ordinal) && !type.IsGenericType)
            .Select(static type => (IInvokable)Activator.CreateInstance(type)!)
            .Where(static call => call.GetType().Assembly == typeof(IZnodeGrain).Assembly
                || _orleansInterfaces.Contains(call.GetInterfaceName().Split('.')[^1])),
    ];

    /// <summary>Calls with odd keys, flags and contexts. A connection's last call has a wrong part.</summary>
    public async Task<Tally> Forgeries()
    {
        var tally = new Tally();
        SiloAddress silo = await FindSiloAsync();

        // The silo refuses calls that take a grain, so those come only last.
        IInvokable[] taken = [.. _calls.Where(static call => !Array.Exists(
            call.GetType().GetFields(), static field => field.FieldType.IsAssignableTo(typeof(IAddressable))))];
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
        IManagementGrain counter = services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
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

    private static Type Internal(string name) =>
        typeof(ClusterOptions).Assembly.GetType($"Orleans.Runtime.{name}", throwOnError: true)!;

    private static void Set(object target, string name, object? value)
    {
        PropertyInfo property = target.GetType().GetProperty(name)!;
        property.SetValue(target, property.PropertyType.IsEnum ? Enum.Parse(property.PropertyType, $"{value}") : value);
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

    private async Task<SiloAddress> FindSiloAsync()
    {
        Uri gateway = (await services.GetRequiredService<IGatewayListProvider>().GetGateways())[0];
        return SiloAddress.New(IPAddress.Parse(gateway.Host), gateway.Port, 0);
    }

    private string GrainOf(IInvokable call)
    {
        Type face = call.GetInterfaceType();
        return face.IsAssignableTo(typeof(IGrainExtension)) ? Any(_grains)
            : face.IsAssignableTo(typeof(IGrain)) ? face.Name[1..^"Grain".Length].ToLowerInvariant()
            : _grains[^1];
    }

    private byte[] Greeting(GrainId client)
    {
        Type type = Internal("Messaging.ConnectionPreamble");
        object greeting = Activator.CreateInstance(type)!;
        Set(greeting, "NodeIdentity", client);
        Set(greeting, "ClusterId", "coord");
        object codec = services.GetRequiredService(typeof(Serializer<>).MakeGenericType(type));
        byte[] bytes = (byte[])codec.GetType().GetMethod("SerializeToArray")!.Invoke(codec, [greeting])!;
        return [.. BitConverter.GetBytes(bytes.Length), .. bytes];
    }

    private object NewMessage(IInvokable call, GrainId client, SiloAddress silo)
    {
        string key =
            Any("", "0", "1", "+", "1+@", "/", $"/{_random.Next()}", $"{_random.Next():X}", $"{Guid.NewGuid():N}");
        object message = Activator.CreateInstance(Internal("Message"))!;
        Set(message, "BodyObject", call);
        Set(message, "Id", Activator.CreateInstance(Internal("CorrelationId"), Any(1L, _random.NextInt64())));
        Set(message, "Direction", Any("Request", "OneWay"));
        Set(message, "SendingGrain", client);
        Set(message, "TargetGrain", new GrainId(GrainType.Create(GrainOf(call)), IdSpan.Create(key)));
        Set(message, "TargetSilo", silo);
        Set(message, "InterfaceType",
            services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(call.GetInterfaceType()));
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

    private byte[] Encode(object message)
    {
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        _encoder.GetType().GetMethod("Write")!.Invoke(_encoder, [pipe.Writer, message]);
        pipe.Writer.Complete();
        return pipe.Reader.TryRead(out ReadResult read) ? read.Buffer.ToArray() : [];
    }
}
