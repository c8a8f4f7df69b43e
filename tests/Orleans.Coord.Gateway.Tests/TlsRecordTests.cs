namespace Orleans.Coord.Gateway.Tests;

/// <summary>What would take much of OpenSSL's memory or time never reaches it.</summary>
public sealed class TlsRecordTests
{
    private static readonly byte[] _usualKey = Extension(51, [0, 29, .. Vector(new byte[32])]);

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(1000)]
    public async Task A_second_handshake_never_reaches_TLS(int bytesPerRead)
    {
        byte[] hello = [22, 3, 3, 0, 4, 1, 0, 0, 0];
        byte[] data = [23, 3, 3, 1, 22, .. Enumerable.Repeat((byte)22, 256 + 22), 23, 3, 3, 0, 0];
        await using var transport =
            new TransportStream(new MemoryStream([.. hello, .. data, .. hello]), Stream.Null, new());
        await transport.ReadExactlyAsync(new byte[hello.Length + 2]);
        transport.EndHandshake();
        foreach (byte[] part in data[2..].Chunk(bytesPerRead))
        {
            await transport.ReadExactlyAsync(part);
        }

        await Assert.ThrowsAsync<IOException>(() => transport.ReadAsync(new byte[bytesPerRead]).AsTask());
    }

    [Theory]
    [InlineData(1, 1000)]
    [InlineData(3, 1)]
    [InlineData(16_000, 7)]
    public void A_costly_hello_is_refused_however_it_is_cut_and_even_as_the_second_one(int perRecord, int perRead)
    {
        (byte[] Extension, string Reason)[] costly =
        [
            (Extension(47, new byte[5000]), "authorities"),
            (Extension(5, new byte[5000]), "authorities"),
            (Extension(51, [0, 29, .. Vector(new byte[32]), 1, 4, .. Vector(new byte[1024])]), "Diffie-Hellman"),
        ];
        foreach ((byte[] extension, string reason) in costly)
        {
            var records = new TlsRecords();
            void Send(byte[] extensions) =>
                Array.ForEach([.. Hello(extensions, perRecord).Chunk(perRead)], part => records.Follow(part));

            // A client may list the large groups, and name some authorities.
            Send([.. Extension(10, [1, 4]), .. Extension(47, new byte[1000]), .. _usualKey]);
            records.Follow([20, 3, 3, 0, 1, 1]);
            Assert.Contains(reason, Assert.Throws<IOException>(() => Send(extension)).Message);
        }
    }

    [Fact]
    public void A_damaged_hello_passes_or_is_refused()
    {
        var random = new SplitMix64(1);
        for (int i = 0; i < 20_000; i++)
        {
            byte[] hello = Hello(_usualKey, 1000);
            hello[random.Below(hello.Length)] = (byte)random.Below(256);
            hello[random.Below(hello.Length)] = (byte)random.Below(4);
            Assert.True(Record.Exception(() => new TlsRecords().Follow(hello)) is null or IOException);
        }
    }

    [Fact]
    public async Task Records_without_data_end_a_connection_unless_the_server_writes_in_between()
    {
        byte[] update = [23, 3, 3, .. Vector(new byte[22])];
        var input = new MemoryStream([.. Enumerable.Repeat(update, 10_000).SelectMany(static bytes => bytes)]);
        await using var transport = new TransportStream(input, Stream.Null, new());
        transport.EndHandshake();
        for (int i = 0; i < 5; i++)
        {
            await ReadAsync(1000);
            await transport.WriteAsync(update);
        }

        await Assert.ThrowsAsync<IOException>(() => ReadAsync(2000));

        async Task ReadAsync(int count)
        {
            for (int i = 0; i < count; i++)
            {
                await transport.ReadExactlyAsync(update);
            }
        }
    }

    [Fact]
    public async Task Only_so_many_long_handshakes_are_unfinished_and_short_ones_pass()
    {
        var turns = new HandshakeTurns(1);
        HandshakePace stalled = await StallAsync(30_000);
        for (int left = turns.LongPlacesOf(null).CurrentCount; left > 0; left--)
        {
            await StallAsync(30_000);
        }

        Task further = StallAsync(30_000);
        await StallAsync(2_000);
        Assert.Equal((0, false), (turns.LongPlacesOf(null).CurrentCount, further.IsCompleted));
        stalled.End();
        await further.WaitAsync(Eventually.Patience);

        async Task<HandshakePace> StallAsync(int bytes)
        {
            var pace = new HandshakePace(turns, null);
            await pace.BeginTurnAsync(bytes, default);
            pace.EndTurn();
            return pace;
        }
    }

    private static byte[] Hello(byte[] extensions, int perRecord)
    {
        byte[] hello = [1, 0, .. Vector([3, 3, .. new byte[32], 0, .. Vector([0x13, 1]), 1, 0, .. Vector(extensions)])];
        return [.. hello.Chunk(perRecord).SelectMany(static part => (byte[])[22, 3, 3, .. Vector(part)])];
    }

    private static byte[] Extension(byte kind, byte[] list) => [0, kind, .. Vector(Vector(list))];

    private static byte[] Vector(byte[] bytes) => [(byte)(bytes.Length >> 8), (byte)bytes.Length, .. bytes];
}
