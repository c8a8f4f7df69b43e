using Orleans.Coord.Jute;

namespace Orleans.Coord.Tcp.Tests;

public sealed class FrameReaderTests
{
    // A frame of length 0 is a heartbeat. The receiver waits for what is promised, so it must come.
    [Theory]
    [InlineData(new[] { 5, 6, 7 }, 0, new[] { true, true, false })]
    [InlineData(new[] { 5, 6, 7 }, 1, new[] { true, false })]
    [InlineData(new[] { 5, 6 }, 8, new[] { false })]
    [InlineData(new[] { 5, 0, 0 }, 0, new[] { false })]
    [InlineData(new[] { 5, 2000 }, 0, new[] { false, false })]
    public async Task More_is_promised_only_if_a_whole_envelope_has_arrived(int[] lengths, int missing, bool[] expected)
    {
        var frames = new JuteWriter();
        Array.ForEach(lengths, length => PeerFrame.Write(frames, new byte[length]));
        using var stream = new MemoryStream(frames.Written[..^missing].ToArray());
        var sink = new Sink();

        await new FrameReader(stream, 1024, 4096, sink, new PeerCounters()).RunAsync();

        Assert.Equal(expected, sink.Promises);
    }

    private sealed class Sink : IFrameSink
    {
        public List<bool> Promises { get; } = [];

        public void Heard()
        {
        }

        public void Received(byte[] envelope, bool hasMore) => Promises.Add(hasMore);
    }
}
