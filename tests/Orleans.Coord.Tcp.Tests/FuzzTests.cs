namespace Orleans.Coord.Tcp.Tests;

/// <summary>
/// Whatever bytes come, a decoder says no or gives a value. The corpus is kept in files, a line of hexadecimal digits
/// for each input: what was once found goes there. Each line is tried as it is, and with changes from a fixed seed.
/// </summary>
public sealed class FuzzTests
{
    private const int Changes = 3000;

    [Fact]
    public async Task No_greeting_does_harm()
    {
        foreach (byte[] input in Inputs("greetings.txt"))
        {
            await TryAsync(() => Hello.ReadAsync(new MemoryStream(input), CancellationToken.None));
            Seal(input);
            await TryAsync(() => Hello.ReadAsync(new MemoryStream(input), CancellationToken.None));
        }
    }

    [Fact]
    public async Task No_stream_of_frames_does_harm()
    {
        foreach (byte[] input in Inputs("frames.txt"))
        {
            var reader = new FrameReader(new MemoryStream(input), 64, 4096, new Sink(), new PeerCounters());
            await TryAsync(reader.RunAsync);
        }
    }

    private static IEnumerable<byte[]> Inputs(string file)
    {
        var random = new Random(1);
        foreach (string line in File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Corpus", file)))
        {
            byte[] whole = Convert.FromHexString(line);
            yield return (byte[])whole.Clone();
            for (int i = 0; i < Changes; i++)
            {
                byte[] changed = whole[..random.Next(random.Next(2) * whole.Length, whole.Length + 1)];
                for (int at = random.Next(4); at > 0 && changed.Length > 0; at--)
                {
                    changed[random.Next(changed.Length)] = random.Next(3) switch
                    {
                        0 => 0,
                        1 => 0xFF,
                        _ => (byte)random.Next(256),
                    };
                }

                yield return changed;
            }
        }
    }

    // A right checksum, so that what is behind it is reached.
    private static void Seal(byte[] bytes)
    {
        int body = bytes.Length - sizeof(uint);
        if (body > 0)
        {
            System.Buffers.Binary.BinaryPrimitives.WriteUInt32BigEndian(
                bytes.AsSpan(body), Crc32C.Compute(0, bytes.AsSpan(0, body)));
        }
    }

    private static async Task TryAsync(Func<Task> decode)
    {
        try
        {
            await decode();
        }
        catch (Exception e) when (e is InvalidDataException or IOException or PeerRefusedException)
        {
            // That is how they say no.
        }
    }

    private sealed class Sink : IFrameSink
    {
        public void Heard()
        {
        }

        public void Received(byte[] envelope, bool hasMore) => Assert.InRange(envelope.Length, 1, 4096);
    }
}
