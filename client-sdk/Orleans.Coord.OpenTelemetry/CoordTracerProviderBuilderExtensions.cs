using Orleans.Coord.Client;

namespace OpenTelemetry.Trace;

/// <summary>Adds the client's traces.</summary>
public static class CoordTracerProviderBuilderExtensions
{
    /// <summary>Traces each request of Orleans.Coord's clients, and each wait and hold of a recipe.</summary>
    /// <param name="builder">The application's traces.</param>
    public static TracerProviderBuilder AddCoordInstrumentation(this TracerProviderBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddSource(CoordClient.TelemetryName);
    }
}
