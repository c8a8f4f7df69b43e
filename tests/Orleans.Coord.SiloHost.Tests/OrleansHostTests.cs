using Orleans.Coord.Tcp;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>The program with a database opens only ports that are protected, and warns about the others.</summary>
public sealed class OrleansHostTests
{
    private const string Network = "192.0.2.7";

    private static CoordSettings InStore => new() { Storage = "GrainStorage", Database = "Host=db" };

    [Theory]
    [InlineData("127.0.0.1", false, null, "127.0.0.1")]
    [InlineData(Network, false, "Orleans clients can connect only at 127.0.0.1", "127.0.0.1")]
    [InlineData(Network, true, "no authentication on the port for Orleans clients", Network)]
    public void A_key_does_not_open_the_port_for_Orleans_clients_to_a_network(
        string address, bool isTrusted, string? warning, string listening)
    {
        string key = EnsembleKey.NewText();
        var host = SiloDescription.Of(
            InStore with { SiloAddress = address, TrustNetwork = isTrusted, EnsembleKey = key });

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
            var host = SiloDescription.Of(
                InStore with { SiloAddress = Network, TrustNetwork = true, EnsembleKeyFile = file });

            Assert.Contains("no authentication", host.Warning, StringComparison.Ordinal);
            Assert.Contains("chmod 600", host.Warning, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void Without_a_key_it_warns() =>
        Assert.Contains("./coord key new", SiloDescription.Of(InStore).Warning, StringComparison.Ordinal);
}
