using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Reflection;
using System.Text;
using Orleans.Coord.Clustering;
using Orleans.Serialization;
using Orleans.Storage;

namespace Application.Tests;

#pragma warning disable ORLEANS0004 // Members without an id are what these shapes are about.

[GenerateSerializer]
public class Shape
{
    [Id(0)]
    public object? Value { get; set; }

    [Id(1)]
    public bool Enabled { get; set; } = true;

    [Id(2)]
    public List<int> Initial { get; set; } = [];

    [Id(3)]
    public Shape? Next { get; set; }

    public string? WithoutId { get; set; }

    public int SevenWithoutId { get; set; } = 7;
}

[GenerateSerializer]
public sealed class ClockShape : Shape
{
    private static long _clock;

    public long Now => Interlocked.Increment(ref _clock) + Initial.Count;
}

[GenerateSerializer]
public sealed class HiddenShape
{
    private readonly object _gate = new();
    private int _withoutId;

    [Id(0)]
    private int _withId;

    [NonSerialized]
    private int _cache;

    [Id(1)]
    public List<int> Shards { get; set; } = [1];

    [Newtonsoft.Json.JsonIgnore]
    public string? Scratch { get; set; }

    public HiddenShape Set(int withId = 0, int withoutId = 0, int cache = 0)
    {
        lock (_gate)
        {
            (_withId, _withoutId, _cache) = (withId, withoutId, cache);
        }

        return this;
    }

    public override string ToString() => $"{_withId} {_withoutId} {_cache} {string.Join(',', Shards)}";
}

[GenerateSerializer]
public sealed record Point([property: Id(0)] int X, [property: Id(1)] string Name);

/// <summary>A singleton's state is read back as it was written, or the write is refused.</summary>
public sealed class StateShapeTests(TwoSilos silos) : IClassFixture<TwoSilos>
{
    private IServiceProvider Services => silos.Cluster.Silos[0].ServiceProvider;

    [Fact]
    public void Values_come_back_beside_a_property_that_follows_the_clock()
    {
        var grown = new ConcurrentDictionary<int, string>(Enumerable.Range(0, 999).ToDictionary(n => n, _ => "x"));
        Assert.All(Enumerable.Range(0, 999).Where(n => n % 100 > 0), key => Assert.True(grown.TryRemove(key, out _)));
        object[] values =
        [
            0, 5, 5L, (byte)5, 0.1f, double.NaN, 1.50m, 'c', "", "2027-01-04T10:00:00Z", "é\n/*exact */", false,
            DayOfWeek.Friday, Guid.NewGuid(), TimeSpan.FromTicks(3), new DateTime(638_000_000_000_000_001),
            DateTime.UtcNow, new DateTimeOffset(2027, 1, 4, 1, 2, 3, TimeSpan.FromHours(5.5)), new byte[] { 1, 2 },
            new Uri("https://a.example/b?c"), IPAddress.Parse("::1"), new Point(0, "p"), GrainId.Create("a", "b"),
            new List<Point> { new(1, "q") }, new HashSet<string> { "b", "a" }, new Queue<int>([1, 2]),
            new Stack<int>([1, 2]), new SortedDictionary<string, int> { ["z"] = 0 }, grown, ImmutableList.Create(1, 2),
            new Dictionary<string, int?> { ["none"] = null }, (1, "tuple"),
        ];
        Assert.All(values, value =>
        {
            object? read = RoundTrip<Shape>(new ClockShape { Value = value }).Value;
            Assert.IsType(value.GetType(), read);
            Assert.Equal(value, read);
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Members_that_only_one_format_has_come_back_or_are_named(bool hasClock)
    {
        Assert.Equal("kept", RoundTrip(New(shape => shape.WithoutId = "kept")).WithoutId);
        Assert.False(RoundTrip(New(shape => shape.Enabled = false)).Enabled);
        Assert.Contains("State.SevenWithoutId", Refusal(New(shape => shape.SevenWithoutId = 0)));
        Assert.Contains("State.WithoutId", Refusal(New(shape => (shape.WithoutId, shape.Enabled) = ("lost", false))));
        Assert.Contains(
            "State.Value[0].SevenWithoutId",
            Refusal(New(shape => shape.Value = new List<Shape> { new() { SevenWithoutId = 0 } })));

        Shape cycle = RoundTrip(New(shape => shape.Next = new Shape { Next = shape }));
        Assert.Same(cycle, cycle.Next!.Next);
        Shape shared = RoundTrip(New(shape => shape.Value = shape.Initial));
        Assert.Same(shared.Initial, shared.Value);
        var names = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 };
        Assert.Equal(1, ((Dictionary<string, int>)RoundTrip(New(shape => shape.Value = names)).Value!)["A"]);

        Shape New(Action<Shape> change)
        {
            Shape shape = hasClock ? new ClockShape() : new Shape();
            change(shape);
            return shape;
        }
    }

    [Fact]
    public void A_private_field_is_stored_or_is_marked_as_not_worth_it()
    {
        Assert.Equal("3 0 0 1", RoundTrip(new HiddenShape { Scratch = "x" }.Set(withId: 3, cache: 9)).ToString());
        Assert.Contains("State._withoutId", Refusal(new HiddenShape().Set(withoutId: 3)));
    }

    [Fact]
    public void The_applications_own_serializer_is_checked_too()
    {
        using ServiceProvider binary = new ServiceCollection().AddSingleton(Services.GetRequiredService<Serializer>())
            .AddSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>().BuildServiceProvider();
        Assert.False(RoundTrip(new Shape { Enabled = false }, binary).Enabled);
        Assert.Contains("State.WithoutId", Refusal(new Shape { WithoutId = "lost" }, binary));
    }

    [Fact]
    public void A_state_with_a_copy_of_the_last_release_opens_whole()
    {
        Assert.Equal("kept", Reread(new ClockShape { WithoutId = "kept" }).WithoutId);
        Assert.False(Reread(new ClockShape { Enabled = false }).Enabled);
        Assert.Equal("0 0 0 1", Reread(new HiddenShape()).ToString());

        T Reread<T>(T state)
        {
            BinaryData json = Services.GetRequiredService<IGrainStorageSerializer>().Serialize(state);
            string copy = Convert.ToBase64String(Services.GetRequiredService<Serializer>().SerializeToArray(state));
            ReadOnlyMemory<byte> stored = Encoding.UTF8.GetBytes($"{json}\n/*exact {copy}*/");
            return (T)Call<T>("Decode", stored, Services);
        }
    }

    [Fact]
    public void A_state_is_read_after_its_classes_were_renamed_or_moved()
    {
        var state = new Shelf
        {
            Price = 0.1234567890123456789012345678m,
            Boxes = [new() { Label = "2020-01-01T00:00:00+02:00" }],
            ByName = { ["a"] = [new() { Label = "b" }] },
            Thing = new Lamp { Watts = 40 },
        };
        string json = Services.GetRequiredService<IGrainStorageSerializer>().Serialize(state).ToString();
        string moved = json.Replace("Application.Tests", "Old").Replace("Shelf", "Rack").Replace("Box,", "Crate,");
        Assert.Equivalent(RoundTrip(state), Decode(moved), strict: true);
        Assert.IsType<Lamp>(Decode(moved).Thing);

        // As a plain Thing it would lose its watts.
        Exception doubt = Assert.Throws<InvalidOperationException>(() => Decode(moved.Replace("Lamp", "Light")));
        Assert.Contains("Old.Light", doubt.Message, StringComparison.Ordinal);

        // A newer version has stored a subclass that this one lacks. As a plain Box it would lose its gold.
        doubt = Assert.Throws<InvalidOperationException>(
            () => Decode("""{"Boxes":[{"$type":"New.Chest, New","Label":"a","Gold":3}]}"""));
        Assert.Contains("New.Chest", doubt.Message, StringComparison.Ordinal);
        Assert.Equal(2, Decode("""{"$type":"Old.Rack, Old","Price":2,"Dropped":3}""").Price);

        Shelf Decode(string stored) =>
            (Shelf)Call<Shelf>("Decode", (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(stored), Services);
    }

    [Fact]
    public void A_copy_with_a_moved_subclass_is_not_read_as_its_base_class()
    {
        Serializer binary = Services.GetRequiredService<Serializer>();
        var state = new Shelf { Thing = new Lamp { Watts = 40 } };
        string json = Services.GetRequiredService<IGrainStorageSerializer>().Serialize(state).ToString();
        byte[] copy = binary.SerializeToArray(state);
        Assert.IsType<Lamp>(Decode(json.Replace("Shelf", "Rack").Replace("40", "0")).Thing);

        copy[copy.AsSpan().IndexOf("Application.Tests.Lamp"u8)] = (byte)'X';
        Assert.IsType<Thing>(binary.Deserialize<Shelf>(copy)?.Thing);
        Exception refusal = Assert.Throws<InvalidOperationException>(
            () => Decode(json.Replace("Application.Tests.Lamp", "Xpplication.Tests.Lamp")));
        Assert.Contains("Xpplication.Tests.Lamp", refusal.Message, StringComparison.Ordinal);

        Shelf Decode(string stored) => (Shelf)Call<Shelf>(
            "Decode",
            (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes($"{stored}\n/*exact {Convert.ToBase64String(copy)}*/"),
            Services);
    }

    // The codec is internal, and a run of a singleton for each shape would take minutes.
    private static object Call<T>(string method, object argument, IServiceProvider services)
    {
        Type codec = typeof(SingletonGrain).Assembly.GetType("Orleans.Coord.Clustering.SingletonStateCodec`1")!
            .MakeGenericType(typeof(T));
        return codec.GetMethod(method)!.Invoke(
            Activator.CreateInstance(codec, typeof(FeedGrain), services), BindingFlags.DoNotWrapExceptions, null,
            [argument], null)!;
    }

    private T RoundTrip<T>(T state, IServiceProvider? services = null) =>
        (T)Call<T>("Decode", Call<T>("Encode", state!, services ?? Services), services ?? Services);

    private string Refusal<T>(T state, IServiceProvider? services = null) =>
        Assert.Throws<InvalidOperationException>(() => RoundTrip(state, services)).Message;
}
