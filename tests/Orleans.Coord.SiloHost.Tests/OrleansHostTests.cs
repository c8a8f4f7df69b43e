using System.IO.Pipelines;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.SiloHost.Clustered;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>The Orleans host opens only ports that are protected, and warns about the others.</summary>
public sealed class OrleansHostTests
{
    private const string Network = "192.0.2.7";

    [Theory]
    [InlineData("127.0.0.1", false, null, "127.0.0.1")]
    [InlineData(Network, false, "Orleans clients can connect only at 127.0.0.1", "127.0.0.1")]
    [InlineData(Network, true, "no authentication on the port for Orleans clients", Network)]
    public async Task A_key_does_not_open_the_port_for_Orleans_clients_to_a_network(
        string address, bool isTrusted, string? warning, string listening)
    {
        string key = EnsembleKey.NewText();
        await using OrleansHost host =
            Create(new() { Voters = "1", SiloAddress = address, TrustNetwork = isTrusted, EnsembleKey = key });

        Assert.Equal(listening, host.GrainClientAddress.ToString());
        Assert.Equal(warning is null, host.Warning is null);
        Assert.Contains(warning ?? "", host.Warning ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_readable_key_file_does_not_hide_the_warning_about_an_open_port()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        string file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, EnsembleKey.NewText());
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.OtherRead);
            await using OrleansHost host =
                Create(new() { Voters = "1", SiloAddress = Network, TrustNetwork = true, EnsembleKeyFile = file });

            Assert.Contains("no authentication", host.Warning, StringComparison.Ordinal);
            Assert.Contains("chmod 600", host.Warning, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task Only_a_silo_that_others_may_join_warns_that_it_has_no_key()
    {
        await using OrleansHost alone = Create(new());
        await using OrleansHost grouped = Create(new() { Voters = "1" });

        Assert.Null(alone.Warning);
        Assert.Contains("./coord key new", grouped.Warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_second_handshake_at_a_port_of_Orleans_never_reaches_TLS()
    {
        byte[] data = [23, 3, 3, 0, 1, 22];
        var input = PipeReader.Create(new MemoryStream([.. data, 22, 3, 3, 0, 0]));
        var reader = new HandshakeReader(input, new(new(), remote: null), default);
        reader.EndHandshake();
        await using Stream stream = reader.AsStream();
        await stream.ReadExactlyAsync(data);
        await Assert.ThrowsAsync<IOException>(() => stream.ReadAsync(data).AsTask());
    }

    [Fact]
    public async Task An_Orleans_client_cannot_send_endless_TLS_records_between_two_answers()
    {
        byte[] records = [.. Enumerable.Repeat<byte[]>([23, 3, 3, 0, 1, 0], 20_000).SelectMany(static one => one)];
        var input = PipeReader.Create(new MemoryStream([.. records, .. records, .. records]));
        var answers = new PacedWriter(PipeWriter.Create(Stream.Null), static written => written);
        var reader = new HandshakeReader(input, new(new(), remote: null), default) { Answers = answers };
        reader.EndHandshake();
        await using Stream stream = reader.AsStream();
        await stream.ReadExactlyAsync(records);
        await answers.FlushAsync();
        await stream.ReadExactlyAsync(records);
        await Assert.ThrowsAsync<IOException>(() => stream.ReadExactlyAsync(records).AsTask());
    }

    private static OrleansHost Create(CoordSettings settings) =>
        new(settings, NullLoggerFactory.Instance, CancellationToken.None);
}
