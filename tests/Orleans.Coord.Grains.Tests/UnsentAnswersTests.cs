using System.Runtime.CompilerServices;
using Orleans.Coord.Grains.Znodes;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Grains.Tests;

/// <summary>The memory of answers that Orleans keeps is limited.</summary>
public sealed class UnsentAnswersTests
{
    private const int MaxBytes = 4 << 20;

    [Theory]
    [InlineData(100)]
    [InlineData(50_000)]
    public void Answers_count_until_nobody_uses_them(int bytes)
    {
        var answers = new UnsentAnswers(MaxBytes);
        Assert.False(answers.IsHigh);
        Fill(answers, bytes);
        Assert.False(answers.IsHigh);
    }

    [Fact]
    public void Without_a_limit_nothing_is_counted()
    {
        var answers = new UnsentAnswers(0);
        byte[] answer = new byte[100];
        answers.Add(answer, int.MaxValue);
        Assert.False(answers.IsHigh || answers.IsFull || answers.IsOver);
        GC.KeepAlive(answer);
    }

    [Fact]
    public async Task Short_names_count_with_their_size_as_objects()
    {
        var replicas = new LocalReplicas(default) { MaxUnreadBytes = 2 * MaxBytes };
        UnsentAnswers answers = replicas.Unsent;
        var lists = new ListAnswers(replicas) { PatienceMs = 0 };
        async Task<CoordErrorCode> RefusalOf(int names) =>
            (await Assert.ThrowsAsync<ZnodeException>(() => DecodeAsync(lists, names))).Code;

        // These replies have only 1.2 MB and 0.7 MB.
        Assert.Equal(CoordErrorCode.BadArguments, await RefusalOf(names: 200_000));
        string[] unsent = await DecodeAsync(lists, names: 120_000);
        Assert.Equal(CoordErrorCode.ThrottledOp, await RefusalOf(names: 120_000));
        Assert.Equal((true, false), (answers.IsFull, answers.IsOver));
        Assert.Equal(10_000, (await DecodeAsync(lists, names: 10_000)).Length);
        GC.KeepAlive(unsent);
    }

    [Fact]
    public async Task A_list_waits_for_room_and_passes_a_longer_one_that_has_none()
    {
        var replicas = new LocalReplicas(default) { MaxUnreadBytes = 2 * MaxBytes };
        var lists = new ListAnswers(replicas) { PatienceMs = int.MaxValue };
        long all = replicas.Unsent.MostDecodedBytes;
        Assert.True(replicas.Unsent.TryReserve(all));
        (Task<string[]> longer, Task<string[]> shorter) = (DecodeAsync(lists, 120_000), DecodeAsync(lists, 1_000));
        Assert.False(longer.IsCompleted || shorter.IsCompleted);

        replicas.Unsent.Settle(all - MaxBytes, answer: null, bytes: 0);
        await Eventually.TrueAsync(() => shorter.IsCompleted, "the shorter list passes");
        Assert.Equal((1_000, false), ((await shorter).Length, longer.IsCompleted));
        replicas.Unsent.Settle(MaxBytes, answer: null, bytes: 0);
        Assert.Equal(120_000, (await longer).Length);
    }

    private static async Task<string[]> DecodeAsync(ListAnswers lists, int names)
    {
        var body = new JuteWriter();
        body.WriteInt(names);
        for (int i = 0; i < names; i++)
        {
            body.WriteString("ab");
        }

        var answer = new Answer(CoordErrorCode.Ok, 0, body.Written.ToArray());
        return await lists.ReadAsync("/", () => Task.FromResult(answer), ListAnswers.SizeOfTexts, static reply =>
        {
            var reader = new JuteReader(reply.Body.Span);
            return reader.ReadTexts();
        });
    }

    // A method of its own, so that no register still refers to the answers.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Fill(UnsentAnswers answers, int bytes)
    {
        List<byte[]> kept = [];
        while (!answers.IsFull)
        {
            kept.Add(new byte[bytes]);
            answers.Add(kept[^1], bytes);
        }

        Assert.True(answers.IsHigh);
        Assert.False(answers.IsOver);
        Assert.InRange(kept.Count * (long)bytes, bytes < 1_000 ? MaxBytes / 20 : MaxBytes * 9 / 10, MaxBytes * 11 / 10);
        GC.KeepAlive(kept);
        kept.Clear();
        GC.Collect();
    }
}
