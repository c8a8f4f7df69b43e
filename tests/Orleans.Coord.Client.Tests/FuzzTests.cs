using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Tests;

/// <summary>
/// Whatever a server answers, the caller gets a value or a clear error. A decoder that threw would leave its caller
/// waiting for ever, because the request has left the connection's queue by then.
/// </summary>
public sealed class FuzzTests
{
    private const int Changes = 300;

    private static readonly Chroot _root = new("/app");

    // These need more than their default values to read an answer.
    private static readonly object[] _prepared =
    [
        default(CreateOperation) with { Root = _root },
        default(ChangesOperation) with { Root = _root },
        new MultiOperation([.. Enumerable.Repeat(new TransactionStep(OpCode.Check, "/a", static _ => { }), 3)], _root),
        new MultiReadOperation([.. Enumerable.Repeat(new ReadStep(OpCode.GetData, "/a", "/app/a"), 3)]),
    ];

    [Fact]
    public void Each_operation_ends_its_request_whatever_the_answer_is()
    {
        Corpus.Update(Healthy().Select(static one => (one.Kind, Encode(one.Write))));
        var random = new SplitMix64(1);
        byte[][] healthy = [.. Corpus.All.Select(static one => one.Bytes)];
        byte[][] answers =
        [
            .. healthy,
            .. healthy.SelectMany(one => Enumerable.Repeat(one, Changes)).Select(one => Corpus.Damage(random, one)),
        ];
        (Type Request, object Operation)[] operations = [.. Operations()];
        Assert.True(operations.Length > 20, $"only {operations.Length} operations were found");
        foreach ((Type type, object operation) in operations)
        {
            int understood = answers.Count(answer => Answer(type, operation, answer));
            Assert.True(understood > 0, $"The corpus has no answer for {operation.GetType().Name}");
        }
    }

    private static bool Answer(Type type, object operation, byte[] answer)
    {
        var request = (Request)Activator.CreateInstance(type, operation)!;
        var reader = new JuteReader(answer);
        long before = GC.GetAllocatedBytesForCurrentThread();
        bool isValid = request.Answer(CoordErrorCode.Ok, ref reader);
        // A forged count must not reserve memory.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        Assert.True(request.IsAnswered);
        return isValid;
    }

    private static IEnumerable<(Type Request, object Operation)> Operations() =>
        from type in typeof(Request).Assembly.GetTypes()
        from face in type.GetInterfaces()
        where !type.IsGenericType && face.IsGenericType && face.GetGenericTypeDefinition() == typeof(IOperation<>)
        select (
            typeof(Request<,>).MakeGenericType(type, face.GenericTypeArguments[0]),
            _prepared.FirstOrDefault(type.IsInstanceOfType) ?? Activator.CreateInstance(type)!);

    private static IEnumerable<(string Kind, Action<JuteWriter> Write)> Healthy() =>
    [
        ("data", Bodies.Data("value")),
        ("stat", Bodies.OfStat()),
        ("children", Bodies.Children(7, "a", "b")),
        ("created", Bodies.Created("/app/a")),
        ("acl", Ints(1, 31) + Texts("world", "anyone") + Bodies.OfStat()),
        ("identities", Ints(1) + Texts("digest", "bob")),
        ("turn", Ints(1, 1) + Texts("lock-0000000001") + Bodies.OfStat()),
        ("changes", Ints(1, 0, 7, 1) + Texts("/app/a") + Ints(0, 7) + (w => w.WriteBool(false)) + Ints(0, 1000)),
        ("multi", Step(OpCode.Create2) + Bodies.Created("/app/a") + Step(OpCode.SetData) + Bodies.OfStat()
            + Step(OpCode.Delete)),
        ("failed-multi", Step(OpCode.Error) + Ints(0) + Step(OpCode.Error) + Ints(-101)
            + Step(OpCode.Error) + Ints(-2)),
        ("multi-read", Step(OpCode.GetData) + Bodies.Data("value") + Step(OpCode.GetChildren) + Ints(1) + Texts("a")
            + Step(OpCode.Error) + Ints(-101)),
    ];

    private static Action<JuteWriter> Ints(params int[] values) => writer => Array.ForEach(values, writer.WriteInt);

    private static Action<JuteWriter> Texts(params string[] texts) =>
        writer => Array.ForEach(texts, text => writer.WriteString(text));

    private static Action<JuteWriter> Step(OpCode code) => writer => MultiHeader.Write(writer, code, done: false);

    private static byte[] Encode(Action<JuteWriter> write)
    {
        var writer = new JuteWriter();
        write(writer);
        return writer.Written.ToArray();
    }
}
