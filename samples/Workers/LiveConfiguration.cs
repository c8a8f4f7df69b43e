// A web application whose configuration is in znodes and changes while it runs:
//
//     ./coord up
//     dotnet run --project samples/Workers -- config --urls http://127.0.0.1:5080
//     curl http://127.0.0.1:5080/          hello
//
// Create or change the znode /samples/config/Greeting with any client, and ask again. The application also starts when
// no server is available, with the last values that it has read.
internal static class LiveConfiguration
{
    public static async Task<int> RunAsync(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        string servers = builder.Configuration["Coord:ConnectionString"] ?? "127.0.0.1:2181";
        builder.Configuration.AddCoord(
            servers, "/samples/config", cacheFile: Path.Combine(Path.GetTempPath(), "live-configuration.json"));
        builder.Services.AddCoordClient(options => options.ConnectionString = servers);
        builder.Services.AddHealthChecks().AddCoord();

        WebApplication app = builder.Build();
        app.MapGet("/", (IConfiguration configuration) => configuration["Greeting"] ?? "hello");
        app.MapHealthChecks("/health");
        await app.RunAsync();
        return 0;
    }
}
