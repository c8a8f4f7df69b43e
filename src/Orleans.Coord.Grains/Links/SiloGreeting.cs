using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// What a silo sends first on each connection. These are two fields of Orleans' preamble, whose class is internal. Its
/// format cannot change, because silos of different versions must understand each other.
/// </summary>
[GenerateSerializer]
[Alias("coord.SiloGreeting")]
internal sealed class SiloGreeting
{
    // Orleans' own limit.
    private const int MostBytes = 1024;

    // Orleans' TLS would log each failure, if it found a logger.
    private static readonly ServiceProvider _noServices = new ServiceCollection().BuildServiceProvider();

    /// <summary>The silo.</summary>
    [Id(2)]
    public SiloAddress? Silo { get; set; }

    /// <summary>Its cluster.</summary>
    [Id(3)]
    public string? ClusterId { get; set; }

    /// <summary>Connects to an address, and hangs up once a silo has greeted. Returns null if none does.</summary>
    /// <param name="sockets">Opens the connection.</param>
    /// <param name="address">Where the silo should be.</param>
    /// <param name="secure">Adds the TLS that the silo expects.</param>
    /// <param name="services">This silo's.</param>
    /// <param name="cancelled">Ends the waiting.</param>
    public static async Task<SiloGreeting?> HearAsync(
        IConnectionFactory sockets, IPEndPoint address, Action<IConnectionBuilder> secure, IServiceProvider services,
        CancellationToken cancelled)
    {
        SiloGreeting? greeting = null;
        try
        {
            await using ConnectionContext connection = await sockets.ConnectAsync(address, cancelled);
            await using CancellationTokenRegistration giveUp = cancelled.Register(connection.Abort);
            var layers = new ConnectionBuilder(_noServices);
            secure(layers);
            layers.Run(async secured => greeting = await ReadAsync(secured.Transport.Input, services, cancelled));
            await layers.Build()(connection);
        }
        catch (Exception)
        {
            // Anything may listen at that address, and say anything.
        }

        return greeting;
    }

    private static async Task<SiloGreeting?> ReadAsync(
        PipeReader input, IServiceProvider services, CancellationToken cancelled)
    {
        ReadResult read = await input.ReadAtLeastAsync(sizeof(int), cancelled);
        int length = BinaryPrimitives.ReadInt32LittleEndian(read.Buffer.Slice(0, sizeof(int)).ToArray());
        input.AdvanceTo(read.Buffer.GetPosition(sizeof(int)));
        if (length is <= 0 or > MostBytes)
        {
            return null;
        }

        read = await input.ReadAtLeastAsync(length, cancelled);
        byte[] bytes = read.Buffer.Slice(0, length).ToArray();
        input.AdvanceTo(read.Buffer.End);
        return services.GetRequiredService<Serializer<SiloGreeting>>().Deserialize(bytes);
    }
}
