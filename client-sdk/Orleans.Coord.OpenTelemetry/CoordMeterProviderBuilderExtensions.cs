using Orleans.Coord.Client;

namespace OpenTelemetry.Metrics;

/// <summary>Adds the client's metrics.</summary>
public static class CoordMeterProviderBuilderExtensions
{
    /// <summary>
    /// Measures Orleans.Coord's clients: requests, connections and sessions, and how long locks and other recipes are
    /// awaited and held.
    /// </summary>
    /// <param name="builder">The application's metrics.</param>
    public static MeterProviderBuilder AddCoordInstrumentation(this MeterProviderBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddMeter(CoordClient.TelemetryName);
    }
}
