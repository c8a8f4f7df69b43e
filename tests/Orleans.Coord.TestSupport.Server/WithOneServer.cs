using System.Text;

namespace Orleans.Coord.Testing;

/// <summary>A server for each test, which deletes empty containers at once, and two applications that use it.</summary>
public abstract class WithOneServer : IAsyncLifetime
{
    protected CoordTestServer Server { get; private set; } = null!;

    protected CoordDataSource Source { get; private set; } = null!;

    protected CoordClient Other { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Server = await CoordTestServer.StartAsync(static options => options.Settings["ContainerCheckMs"] = "10");
        Source = Server.CreateDataSource(PatientClient.Configure);
        Other = await Server.ConnectAsync(PatientClient.Configure);
    }

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync();
        await Other.DisposeAsync();
        await Server.DisposeAsync();

        // xunit calls only DisposeAsync of a class that has both.
        (this as IDisposable)?.Dispose();
    }

    protected static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    protected static string Text(ReadOnlyMemory<byte> data) => Encoding.UTF8.GetString(data.Span);

    protected Task ChildrenAsync(string path, int count) => Eventually.TrueAsync(
        async () => ((await Other.ExistsAsync(path))?.NumChildren ?? 0) == count, $"{path} has {count} children");
}
