using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Grains;

/// <summary>Sets options of the data source whose sessions run through a silo or an Orleans client.</summary>
/// <param name="Configure">Sets them.</param>
/// <param name="IsDefault">Whether it comes before <c>Configure&lt;CoordClientOptions&gt;</c>, or after it.</param>
internal sealed record GrainClientSetup(Action<CoordClientOptions> Configure, bool IsDefault = false)
    : IConfigureOptions<CoordClientOptions>
{
    /// <summary>Makes the options from all that the application has set.</summary>
    public static CoordClientOptions OptionsOf(IServiceProvider services)
    {
        // The setups are no part of the application's options, which may belong to a client for other servers.
        GrainClientSetup[] setups = [.. services.GetServices<GrainClientSetup>()];
        var factory = new OptionsFactory<CoordClientOptions>(
            [
                .. setups.Where(static setup => setup.IsDefault),
                .. services.GetServices<IConfigureOptions<CoordClientOptions>>(),
                .. setups.Where(static setup => !setup.IsDefault),
            ],
            services.GetServices<IPostConfigureOptions<CoordClientOptions>>(),
            services.GetServices<IValidateOptions<CoordClientOptions>>());
        CoordClientOptions options = factory.Create(Options.DefaultName);
        options.LoggerFactory ??= services.GetService<ILoggerFactory>();
        options.ApplicationClock = services.GetService<TimeProvider>();
        return options;
    }

    void IConfigureOptions<CoordClientOptions>.Configure(CoordClientOptions options) => Configure(options);
}
