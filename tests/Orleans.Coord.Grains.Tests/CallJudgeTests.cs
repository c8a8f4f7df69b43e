using System.Buffers;
using System.IO.Hashing;
using System.IO.Pipelines;
using System.Net;
using System.Reflection;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Coord.SiloHost.Clustered;
using Orleans.Coord.Testing;
using Orleans.Metadata;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Orleans decodes only those messages of a client that cannot harm the silo.</summary>
public sealed class CallJudgeTests : IDisposable
{
    // The tags of Orleans' fields: the wire type, how the type is given, and the step to the field's id.
    private const byte Open = 0x20;
    private const byte Reference = 0xC0;
    private const byte Named = 0x10;
    private const byte End = 0xE0;
    private const byte BaseEnd = 0xE8;

    private const int SiloPort = 11_111;

    private static readonly object[] _contextValues =
    [
        "text", true, 'c', -1, long.MinValue, 1.5, 2.5m, Guid.NewGuid(), DateTime.UnixEpoch, TimeSpan.MaxValue,
        DateTimeOffset.MaxValue, DateOnly.MaxValue, new Uri("http://a/b"), new Version(1, 2), new byte[16],
        GrainId.Create("a", "b"), SiloAddress.New(IPAddress.IPv6Loopback, 1, 2), new[] { int.MaxValue, int.MinValue },
        new[] { "same", "same", null }, new List<int> { int.MaxValue }, new List<string> { "a" },
        new HashSet<string> { "a" }, new Dictionary<string, string> { ["a"] = "a" },
        new List<KeyValuePair<string, string>> { new("sixteen letters.", "b") },
        new[] { CallerCredential.Digest("a", "b"), CallerCredential.Digest("c", "d") },
    ];

    private readonly IHost _client = Host.CreateEmptyApplicationBuilder(new())
        .UseOrleansClient(static client => client.UseLocalhostClustering()).Build();

    private readonly byte[] _greeting;
    private readonly CallTypes _types;
    private readonly NamedGateways _gateways =
        new(new IPEndPoint(IPAddress.Loopback, 1), static () => [new(IPAddress.Loopback, SiloPort)]);

    // Orleans' own encoder and decoder of messages. The class is internal.
    private readonly object _orleans;

    public CallJudgeTests()
    {
        _types = ActivatorUtilities.CreateInstance<CallTypes>(_client.Services);
        _orleans = _client.Services.GetRequiredService(Internal("Messaging.MessageSerializer"));
        _greeting = Greeting("1", "coord");
    }

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task What_Orleans_writes_for_our_calls_passes_however_it_is_cut()
    {
        byte[] all = [.. _greeting, .. Healthy().SelectMany(static message => message)];
        foreach (int piece in (int[])[1, 7, all.Length])
        {
            var pipe = new Pipe(new PipeOptions(minimumSegmentSize: 16, pauseWriterThreshold: 0));
            var reader = new JudgedReader(pipe.Reader, _types, _gateways, static why => Assert.Fail(why));
            foreach (byte[] bytes in all.Chunk(piece))
            {
                await pipe.Writer.WriteAsync(bytes);
                ReadResult read = await reader.ReadAsync();
                reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            }
        }
    }

    [Fact]
    public void A_batch_of_many_writes_with_lists_of_their_own_passes()
    {
        ZnodeWrite[] writes =
        [
            .. Enumerable.Range(0, 25_000).Select(static i =>
                ZnodeWrite.Create($"/{i}", []) with { Acl = [Acl.Open, Acl.Open, Acl.Open, Acl.Open] }),
        ];
        Assert.Null(FaultOf(Encode(Batch(writes))));
    }

    [Fact]
    public void Deep_objects_are_refused_in_the_greeting_the_context_and_the_call()
    {
        byte[] deep = [.. Enumerable.Repeat(Open, 200_000), .. Enumerable.Repeat(End, 200_000)];
        Assert.Contains("MaxCallDepth", FaultOf([], greeting: [.. BitConverter.GetBytes(deep.Length), .. deep]));
        Assert.Contains("MaxCallDepth", FaultOf(WithContext([.. Start(typeof(List<string>)), .. deep, End])));
        Assert.Contains("MaxCallDepth", FaultOf(WithCall(deep, method: "SetAclAsync")));
    }

    [Fact]
    public void A_skipped_field_cannot_have_both_a_type_and_a_reference() => Assert.Contains(
        "inner objects",
        FaultOf(WithCall([.. Start(Batch([]).GetType()), Reference, .. Small(2), End], method: "SetAclAsync")));

    [Theory]
    [InlineData(typeof(object[]))]
    [InlineData(typeof(List<List<string>>))]
    [InlineData(typeof(KeyValuePair<string, string>))]
    [InlineData(typeof(ZnodeException))]
    public void Other_types_are_refused_by_their_name(Type type)
    {
        Assert.Contains("not allowed", FaultOf(WithContext([.. Start(type), End])));
        Assert.Contains("not allowed", FaultOf(Frame(Header(null), [.. Start(type), End])));
    }

    [Theory]
    [InlineData("IManagementGrain", "GetActivationAddress")]
    [InlineData("IManagementGrain", "GetGrainActivationCount")]
    [InlineData("IMembershipService", "Ping")]
    public void Calls_that_only_silos_make_or_that_name_a_grain_are_refused(string face, string method) =>
        Assert.Contains("not allowed", FaultOf(Frame(Header(null), [.. Start(Call(face, method).GetType()), End])));

    [Theory]
    [InlineData("sys.client", "hosted-127.0.0.1:1@2")]
    [InlineData("replica", "hosted-1")]
    [InlineData("znode", "/a")]
    [InlineData("sys.svc.manifest", "1")]
    public void A_client_cannot_call_as_a_silo_or_a_grain(string type, string key) =>
        Assert.Contains("poses", FaultOf(CallWith(("SendingGrain", GrainId.Create(type, key)))));

    [Theory]
    [InlineData("1", "hosted-cluster", null)]
    [InlineData("hosted-127.0.0.1:1@2", "coord", "it poses as a silo or a grain")]
    public void A_client_cannot_greet_as_a_silo(string key, string cluster, string? fault) =>
        Assert.Equal(fault, FaultOf([], Greeting(key, cluster)));

    [Fact]
    public void Damaged_greetings_and_lengths_are_judged_without_an_exception()
    {
        const int Rounds = 5_000;
        var random = new SplitMix64(14);
        byte[] greeting = Greeting("1", "coord");
        byte[] whole = [.. greeting, .. CallWith(), .. CallWith()];
        int refused = 0;
        for (int round = 0; round < Rounds; round++)
        {
            byte[] bytes = [.. whole];
            Corpus.Damage(random, bytes.AsSpan(0, greeting.Length + (2 * sizeof(int))));
            refused += FaultOf([], bytes) is null ? 0 : 1;
        }

        Assert.InRange(refused, Rounds / 10, Rounds * 9 / 10);
    }

    [Fact]
    public void A_client_has_an_ordinary_name_in_its_greeting_and_its_calls()
    {
        GrainId[] odd =
        [
            GrainId.Create("sys.client.other", "1"), GrainId.Create("sys.client", "1+2"),
            GrainId.Create("sys.client", new string('1', 100)),
            new(new GrainType(IdSpan.UnsafeCreate([.. "sys.client"u8], 42)), IdSpan.Create("1")),
        ];
        Assert.All(odd, name => Assert.Contains("poses", FaultOf([], Greeting(name))));
        Assert.All(odd, name => Assert.Contains("poses", FaultOf(CallWith(("SendingGrain", name)))));
        Assert.Contains("several names", FaultOf(CallWith(), Greeting("2", "coord")));
        SiloAddress silo = SiloAddress.New(IPAddress.Loopback, 1, 2);
        Assert.Contains("poses", FaultOf([], Greeting(GrainId.Create("sys.client", "1"), silo: silo)));
    }

    [Fact]
    public void Only_a_few_names_of_clients_have_the_same_hash()
    {
        long nowMs = 0;
        var names = new ClientNames(() => nowMs);
        static GrainId NameOf(int number) => new(GrainType.Create("sys.client"), EqualHashes.Key(number));
        bool Enters(int number) => FaultOf([], Greeting(NameOf(number)), names) is null;

        // This one stays connected.
        Assert.True(names.TryEnter(NameOf(0)));
        Assert.Equal(3, Enumerable.Range(1, 100).Count(Enters));
        Assert.True(Enters(0));
        Assert.Null(FaultOf(CallWith(), names: names));

        nowMs += 10_000;
        Assert.Equal(3, Enumerable.Range(101, 100).Count(Enters));
    }

    [Fact]
    public async Task Orleans_gets_a_hash_that_depends_only_on_the_key_and_that_no_client_can_choose()
    {
        IdSpan[] keys = [.. Enumerable.Range(0, 20).Select(static i => EqualHashes.Key(i))];
        Assert.Single(keys.DistinctBy(static key => key.GetHashCode()));
        int[] hashes = await Task.WhenAll(keys.Select(key => HashOfAsync(key, piece: 1000)));
        Assert.Distinct(hashes);
        foreach (int piece in Enumerable.Range(1, 20))
        {
            Assert.Equal(hashes[0], await HashOfAsync(IdSpan.UnsafeCreate(keys[0].Value.ToArray(), piece), piece));
        }

        async Task<int> HashOfAsync(IdSpan key, int piece)
        {
            var pipe = new Pipe(new PipeOptions(minimumSegmentSize: 16));
            byte[] call = CallWith(("TargetGrain", new GrainId(GrainType.Create("znodebatch"), key)));
            foreach (byte[] bytes in _greeting.Concat(call).Chunk(piece))
            {
                bytes.CopyTo(pipe.Writer.GetSpan(piece));
                pipe.Writer.Advance(bytes.Length);
            }

            await pipe.Writer.FlushAsync();
            using var reader = new JudgedReader(pipe.Reader, _types, _gateways, static why => Assert.Fail(why));
            object?[] read = [(await reader.ReadAsync()).Buffer.Slice(_greeting.Length), null];
            _orleans.GetType().GetMethod("TryRead")!.Invoke(_orleans, read);
            var target = (GrainId)Internal("Message").GetProperty("TargetGrain")!.GetValue(read[1])!;
            Assert.Equal(key, target.Key);
            return target.Key.GetHashCode();
        }
    }

    [Fact]
    public void A_connection_has_one_sender()
    {
        Assert.Null(FaultOf([.. CallWith(), .. CallWith()]));
        byte[] other = CallWith(("SendingGrain", GrainId.Create("sys.client", "2")));
        Assert.Contains("several names", FaultOf([.. CallWith(), .. other]));
    }

    [Fact]
    public void A_client_cannot_name_a_silo_with_its_generation()
    {
        SiloAddress silo = SiloAddress.New(IPAddress.Loopback, 1, 2);
        Assert.Contains("only silos", FaultOf(CallWith(("TargetSilo", silo))));
        Assert.Contains("poses", FaultOf(CallWith(("SendingSilo", silo))));
    }

    [Fact]
    public void Clients_can_name_only_a_limited_number_of_other_silos()
    {
        string? FaultAt(int port) => FaultOf(CallWith(("TargetSilo", SiloAddress.New(IPAddress.Loopback, port, 0))));
        Assert.All(Enumerable.Range(2, CoordLimits.MaxNamedGateways - 1), port => Assert.Null(FaultAt(port)));
        Assert.Contains("MaxNamedGateways", FaultAt(60_000));

        // This silo, and one that was named before.
        Assert.All([FaultAt(1), FaultAt(2)], Assert.Null);
    }

    [Fact]
    public void Clients_can_send_only_a_limited_number_of_different_addresses_as_values()
    {
        static SiloAddress Silo(int generation) => SiloAddress.New(new IPAddress((uint)generation), 1, generation);
        byte[] usual = Encode(Batch([]), Silo(-1));
        Assert.Null(FaultOf(usual));
        object call = Call(nameof(IManagementGrain), nameof(IManagementGrain.GetRuntimeStatistics));
        string? fault = null;
        for (int first = 0; first < 200_000 && fault is null; first += 5000)
        {
            call.GetType().GetField("arg0")!.SetValue(call, Enumerable.Range(first, 5000).Select(Silo).ToArray());
            fault = FaultOf(Encode(call));
        }

        Assert.Contains("different addresses", fault);
        Assert.Equal(fault, FaultOf(Encode(Batch([]), Silo(-2))));
        Assert.Null(FaultOf(usual));
    }

    // Orleans would end the process.
    [Fact]
    public void A_call_for_a_silo_must_name_that_silo()
    {
        object call = Call("IClusterManifestSystemTarget", "GetClusterManifest");
        (string, object) target = ("TargetGrain", GrainId.Create("sys.svc.manifest", "1"));
        Assert.Null(FaultOf(EncodeWith(call, [], target)));
        Assert.Contains("names no silo", FaultOf(EncodeWith(call, [], target, ("TargetSilo", null!))));
    }

    [Theory]
    [InlineData("other", "kind of grain")]
    [InlineData("replica", "kind of grain")]
    [InlineData("memorystorage", "kind of grain")]
    [InlineData("sys.client", "kind of grain")]
    [InlineData("sys.svc.clustering", "kind of grain")]
    [InlineData("znode", "does not have")]
    public void A_call_must_fit_a_grain_that_is_there_for_clients(string grain, string fault) =>
        Assert.Contains(fault, FaultOf(CallWith(("TargetGrain", GrainId.Create(grain, "1")))));

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::ffff:127.0.0.1")]
    public void A_call_cannot_travel_on_to_another_silo(string host)
    {
        (string, object) silo = ("TargetSilo", SiloAddress.New(IPAddress.Parse(host), SiloPort, 0));
        byte[] call = EncodeWith(
            Call("IClusterManifestSystemTarget", "GetClusterManifest"), [], silo,
            ("TargetGrain", GrainId.Create("sys.svc.manifest", "1")));
        Assert.Contains("only for silos", FaultOf([.. CallWith(silo), .. call]));
    }

    [Theory]
    [InlineData("IZnodeGrain", "GetAsync", CoordLimits.MaxCallKeyBytes)]
    [InlineData("ISessionGrain", "CloseAsync", 512)]
    public void Keys_and_contexts_have_limits(string face, string method, int most)
    {
        object call = Call(face, method);
        string? FaultAt(int bytes) =>
            FaultOf(EncodeWith(call, [], ("TargetGrain", GrainId.Create(GrainOf(call), new string('k', bytes)))));
        Assert.Null(FaultAt(most));
        Assert.All([most + 1, 9_000_000], bytes => Assert.Contains("MaxCallKeyBytes", FaultAt(bytes)));
        Assert.Contains("MaxCallContextBytes", FaultOf(Encode(call, new byte[1 << 20])));
    }

    [Fact]
    public void The_estimate_for_a_call_is_close_to_what_Orleans_allocates()
    {
        byte[] message = Encode(Batch([.. Enumerable.Range(0, 20_000).Select(static i => ZnodeWrite.Check($"/{i}"))]));
        var parts = new ReadOnlySequence<byte>(message.AsMemory(2 * sizeof(int)));
        var claims = new ClientClaims(_gateways) { Name = GrainId.Create("sys.client", "1") };
        Assert.Null(CallJudge.FaultOfHeader(_types, parts.Slice(0, BitConverter.ToInt32(message)), claims));
        Assert.Null(CallJudge.FaultOfBody(_types, parts.Slice(BitConverter.ToInt32(message)), claims));
        long before = GC.GetAllocatedBytesForCurrentThread();
        _orleans.GetType().GetMethod("TryRead")!.Invoke(_orleans, [new ReadOnlySequence<byte>(message), null]);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, claims.HeapBytes / 4, claims.HeapBytes);
    }

    [Fact]
    public void A_header_may_say_only_what_a_real_client_says()
    {
        Assert.Null(FaultOf(CallWith(("Direction", Direction("OneWay")))));
        Assert.Contains("not a call", FaultOf(CallWith(("Direction", Direction("Response")))));
        Assert.Contains("not a call", FaultOf(CallWith(("ForwardCount", 1))));
        Assert.Contains("not a call", FaultOf(CallWith(("IsLocalOnly", true))));
        Assert.Contains("interface", FaultOf(CallWith(("InterfaceType", GrainInterfaceType.Create("other")))));
        Assert.Contains("version", FaultOf(CallWith(("InterfaceVersion", (ushort)1))));
        Assert.NotNull(FaultOf(Frame(Header(null), [])));
    }

    [Fact]
    public void A_known_name_with_another_hash_is_refused()
    {
        byte[] start = Start(typeof(List<string>));
        Assert.Null(FaultOf(WithContext([.. start, End])));
        start[2]++;
        Assert.Contains("not allowed", FaultOf(WithContext([.. start, End])));
    }

    [Fact]
    public void An_end_of_the_wrong_kind_cannot_hide_fields_in_a_key()
    {
        Assert.Contains("damaged", FaultOf(WithContext([.. Start(typeof(List<string>)), BaseEnd, End])));
        Assert.Contains("damaged", FaultOf(WithContext([.. Start(typeof(CallerCredential[])), Open, End, End])));
    }

    // Orleans would decode the skipped object as a record, and with it all objects that follow it.
    [Fact]
    public void Only_a_whole_record_can_stand_for_a_write()
    {
        byte[] Writes(byte[] first, int field) => WithCall([Open, .. first, Reference, .. Small(field), End]);
        Assert.Null(FaultOf(Writes([Open, BaseEnd, Open, End, End], field: 3)));
        Assert.Contains("reference", FaultOf(Writes([Open, BaseEnd, Open, End, End], field: 4)));
        Assert.Contains("damaged", FaultOf(Writes([Open, End], field: 3)));

        byte[] same = [.. Enumerable.Repeat<byte[]>([Reference, .. Small(1)], 100).SelectMany(static one => one)];
        Assert.Contains("reference", FaultOf(WithContext([.. Start(typeof(CallerCredential[])), .. same, End])));
    }

    [Fact]
    public void Arrays_cannot_announce_what_they_do_not_contain()
    {
        byte[] length = [0x60, .. BitConverter.GetBytes(10_000)];
        byte[] wide = [0x40, .. Small(16), .. BitConverter.GetBytes(10_000), .. new byte[12]];
        byte[] Often(byte[] bytes) => [.. Enumerable.Repeat(bytes, 50).SelectMany(static same => same)];
        Assert.Contains("announces", FaultOf(WithCall(Often([Open, .. length, End]))));
        Assert.Contains("announces", FaultOf(WithCall(Often([Open, .. wide, End]))));
        byte[] set = [.. Start(typeof(HashSet<string>)), 0x61, 0, 0, 0, 0, .. Often(length), End];
        Assert.Contains("announces", FaultOf(WithContext(set)));
    }

    [Fact]
    public void Too_many_values_are_refused() => Assert.Contains(
        "MaxCallValues",
        FaultOf(WithCall([.. Enumerable.Range(0, 2 * CoordLimits.MaxCallValues).Select(static i => (byte)(i % 2))])));

    [Fact]
    public async Task A_bad_message_is_found_after_good_ones_were_taken()
    {
        var pipe = new Pipe();
        string? fault = null;
        var reader = new JudgedReader(pipe.Reader, _types, _gateways, why => fault = why);
        byte[] bad = WithCall([End]);
        await pipe.Writer.WriteAsync((byte[])[.. _greeting, .. WithCall([]), .. bad[..^1]]);
        ReadOnlySequence<byte> first = (await reader.ReadAsync()).Buffer;
        reader.AdvanceTo(first.GetPosition(first.Length - bad.Length + 1), first.End);
        Assert.Null(fault);

        await pipe.Writer.WriteAsync(bad.AsMemory(^1..));
        ReadResult last = await reader.ReadAsync();
        Assert.Equal((true, 0, "its message is damaged"), (last.IsCompleted, last.Buffer.Length, fault));
    }

    [Fact]
    public void Damaged_messages_that_pass_cost_Orleans_little_memory()
    {
        var random = new SplitMix64(13);
        byte[][] healthy = [.. Healthy()];
        int passed = 0;
        for (int round = 0; round < 30_000; round++)
        {
            byte[] message = [.. healthy[round % healthy.Length]];
            Corpus.Damage(random, message.AsSpan(2 * sizeof(int)));
            if (FaultOf(message) is null)
            {
                passed++;
                long before = GC.GetAllocatedBytesForCurrentThread();
                Record.Exception(() => _orleans.GetType().GetMethod("TryRead")!.Invoke(
                    _orleans, [new ReadOnlySequence<byte>(message), null]));
                Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 4 << 20);
            }
        }

        Assert.InRange(passed, 1_000, 25_000);
    }

    private static Type Internal(string name) =>
        typeof(ClusterOptions).Assembly.GetType($"Orleans.Runtime.{name}", throwOnError: true)!;

    private static object Direction(string name) => Enum.Parse(Internal("Message+Directions"), name);

    private static byte[] Small(int number) => BitConverter.GetBytes((number << 3) | 4)[..3];

    private static byte[] Frame(byte[] header, byte[] body) =>
        [.. BitConverter.GetBytes(header.Length), .. BitConverter.GetBytes(body.Length), .. header, .. body];

    private static byte[] Name(string text)
    {
        IdSpan name = IdSpan.Create(text);
        return [.. Small(text.Length), .. BitConverter.GetBytes(name.GetHashCode()), .. name.AsSpan()];
    }

    // A request without a target key and silos. The context has one entry, with an empty key.
    private static byte[] Header(byte[]? context, string grain = "znodebatch")
    {
        byte[] rest = [0, 1, 0, .. new byte[8], .. Name("sys.client"), .. Name("1"), .. Name(grain), 1, 1, 1];
        return context is null ? [0, .. rest] : [0x10, .. rest, 3, 3, .. context];
    }

    private static string GrainOf(object call) =>
        ((IInvokable)call).GetInterfaceType().Name[1..^"Grain".Length].ToLowerInvariant();

    private static IEnumerable<object> Calls(Assembly assembly, string face) => assembly.GetTypes()
        .Where(type => type.Name.StartsWith($"Invokable_{face}", StringComparison.Ordinal) && !type.IsGenericType)
        .Select(static type => Activator.CreateInstance(type)!);

    private static object Call(string face, string method) => new[] { typeof(IZnodeGrain), typeof(IManagementGrain) }
        .SelectMany(type => Calls(type.Assembly, face))
        .First(call => ((IInvokable)call).GetMethodName() == method);

    private static object Batch(ZnodeWrite[] writes)
    {
        object call = Call(nameof(IZnodeBatchGrain), nameof(IZnodeBatchGrain.WriteAsync));
        call.GetType().GetField("arg0")!.SetValue(call, writes);
        return call;
    }

    private byte[] Greeting(string key, string cluster) => Greeting(GrainId.Create("sys.client", key), cluster);

    private byte[] Greeting(GrainId name, string cluster = "coord", SiloAddress? silo = null)
    {
        Type type = Internal("Messaging.ConnectionPreamble");
        object preamble = Activator.CreateInstance(type)!;
        type.GetProperty("NodeIdentity")!.SetValue(preamble, name);
        type.GetProperty("SiloAddress")!.SetValue(preamble, silo);
        type.GetProperty("ClusterId")!.SetValue(preamble, cluster);
        object codec = _client.Services.GetRequiredService(typeof(Serialization.Serializer<>).MakeGenericType(type));
        byte[] bytes = (byte[])codec.GetType().GetMethod("SerializeToArray")!.Invoke(codec, [preamble])!;
        return [.. BitConverter.GetBytes(bytes.Length), .. bytes];
    }

    private byte[] WithContext(byte[] value) => Frame(Header(value), [.. Start(Batch([]).GetType()), End]);

    private byte[] WithCall(byte[] fields, string method = "WriteAsync")
    {
        object call = Call("IZnode", method);
        return Frame(Header(null, GrainOf(call)), [.. Start(call.GetType()), .. fields, End]);
    }

    private byte[] Start(Type type)
    {
        byte[] name = Encoding.UTF8.GetBytes(_client.Services.GetRequiredService<TypeConverter>().Format(type));
        return [Open | Named, 1, .. XxHash32.Hash(name), .. Small(name.Length), .. name];
    }

    private IEnumerable<byte[]> Healthy()
    {
        ZnodeWrite write = ZnodeWrite.Create("/a", [1, 2]) with { Acl = [Acl.Open, Acl.Open] };
        return
        [
            .. Calls(typeof(IZnodeGrain).Assembly, "").Where(static call => GrainOf(call) != "replica")
                .Select(call => Encode(call)),
            .. _contextValues.Select(value => Encode(Batch([write, write]), value)),
            Encode(Batch([write, write with { Path = "/b" }, ZnodeWrite.Check("/b"), write])),
            Encode(Batch([]), "same", "same", new List<string>(), new List<string>()),
            Encode(Batch([]), [.. Enumerable.Repeat(0, 9).Select(static _ => (object)DateTimeOffset.MaxValue)]),
        ];
    }

    private byte[] Encode(object call, params object[] context) => EncodeWith(call, context);

    private byte[] CallWith(params (string Property, object Value)[] changes) => EncodeWith(Batch([]), [], changes);

    private byte[] EncodeWith(object call, object[] context, params (string Property, object Value)[] changes)
    {
        object message = Activator.CreateInstance(Internal("Message"))!;
        void Set(string property, object value) => message.GetType().GetProperty(property)!.SetValue(message, value);
        Set("Direction", Direction("Request"));
        Set("BodyObject", call);
        Set("SendingGrain", GrainId.Create("sys.client", "1"));
        Set("TargetGrain", GrainId.Create(GrainOf(call), "/a"));
        Set("TargetSilo", SiloAddress.New(IPAddress.IPv6Loopback, 65_535, 0));
        Set("InterfaceType", _client.Services.GetRequiredService<GrainInterfaceTypeResolver>()
            .GetGrainInterfaceType(((IInvokable)call).GetInterfaceType()));
        Set("TimeToLive", TimeSpan.FromDays(1));
        Set("RequestContextData", context.Index().ToDictionary(static one => $"{one.Index}", static one => one.Item));
        Array.ForEach(changes, change => Set(change.Property, change.Value));
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        _orleans.GetType().GetMethod("Write")!.Invoke(_orleans, [pipe.Writer, message]);
        pipe.Writer.Complete();
        Assert.True(pipe.Reader.TryRead(out ReadResult read));
        return read.Buffer.ToArray();
    }

    private string? FaultOf(byte[] message, byte[]? greeting = null, ClientNames? names = null)
    {
        string? fault = null;
        var input = PipeReader.Create(new ReadOnlySequence<byte>([.. greeting ?? _greeting, .. message]));
        using var reader = new JudgedReader(input, _types, _gateways, why => fault = why) { Names = names };
        Assert.True(reader.ReadAsync().AsTask().IsCompletedSuccessfully);
        return fault;
    }
}
