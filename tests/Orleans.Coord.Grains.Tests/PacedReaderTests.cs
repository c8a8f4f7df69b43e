using System.Buffers;
using System.IO.Pipelines;
using Orleans.Coord.SiloHost.Clustered;

namespace Orleans.Coord.Grains.Tests;

/// <summary>An Orleans client's calls are handed over in small portions.</summary>
public sealed class PacedReaderTests
{
    private const int All = 300_000;

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(70_000)]
    public async Task Everything_arrives_in_order_and_small_calls_in_small_portions(int callBytes)
    {
        byte[] sent = new byte[All];
        new Random(callBytes).NextBytes(sent);
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        await pipe.Writer.WriteAsync(sent);
        await pipe.Writer.CompleteAsync();
        var reader = new PacedReader(pipe.Reader, new PacedWriter(pipe.Writer, _ => Task.CompletedTask), () => false);
        var received = new List<byte>();
        long largest = 0;
        while (await reader.ReadAsync() is var read && !(read.IsCompleted && read.Buffer.IsEmpty))
        {
            // Whole calls are taken, as Orleans does it. The rest must come again, with more.
            largest = Math.Max(largest, read.Buffer.Length);
            long whole = read.IsCompleted ? read.Buffer.Length : read.Buffer.Length / callBytes * callBytes;
            received.AddRange(read.Buffer.Slice(0, whole).ToArray());
            reader.AdvanceTo(read.Buffer.GetPosition(whole), read.Buffer.End);
        }

        Assert.Equal(sent, received);
        Assert.InRange(largest, 1, Math.Max(5_000, 3 * callBytes));
    }

    [Fact]
    public async Task Calls_wait_while_the_client_does_not_read_its_answers()
    {
        var answers = new Pipe(new PipeOptions(pauseWriterThreshold: 1_000, resumeWriterThreshold: 500));
        var calls = new Pipe();
        int waits = 0;
        var output = new PacedWriter(answers.Writer, _ => Task.FromResult(waits++));
        var input = new PacedReader(calls.Reader, output, () => false);
        await calls.Writer.WriteAsync(new byte[100]);

        await output.WriteAsync(new byte[900]);
        Assert.Equal(0, waits);
        ValueTask<FlushResult> flush = output.WriteAsync(new byte[900]);
        Task<ReadResult> next = input.ReadAsync().AsTask();
        Assert.Equal(1, waits);
        Assert.False(next.IsCompleted);

        ReadResult read = await answers.Reader.ReadAsync();
        answers.Reader.AdvanceTo(read.Buffer.End);
        Assert.Equal(100, (await next).Buffer.Length);
        Assert.False((await flush).IsCompleted);
    }

    [Fact]
    public async Task A_single_large_call_does_not_wait_for_a_busy_replica()
    {
        var calls = new Pipe();
        int asked = 0;
        var reader = new PacedReader(
            calls.Reader, new PacedWriter(new Pipe().Writer, _ => Task.CompletedTask), () => asked++ > 1_000);
        await calls.Writer.WriteAsync(new byte[50_000]);
        for (ReadResult read; (read = await reader.ReadAsync()).Buffer.Length < 50_000;)
        {
            reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }

        Assert.Equal(0, asked);
    }

    [Fact]
    public async Task Only_clients_with_many_calls_wait_for_a_busy_replica()
    {
        var calls = new Pipe();
        int asked = 0;
        var reader = new PacedReader(
            calls.Reader, new PacedWriter(new Pipe().Writer, _ => Task.CompletedTask), () => asked++ > 1_000);
        for (int i = 0; i < 3; i++)
        {
            await calls.Writer.WriteAsync(new byte[100]);
            reader.AdvanceTo((await reader.ReadAsync()).Buffer.End);
        }

        Assert.Equal(0, asked);
        await calls.Writer.WriteAsync(new byte[20_000]);
        reader.AdvanceTo((await reader.ReadAsync()).Buffer.End);
        await reader.ReadAsync();
        Assert.Equal(1, asked);
    }
}
