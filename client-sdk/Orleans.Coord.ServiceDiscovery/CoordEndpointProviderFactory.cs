using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.ServiceDiscovery;

namespace Orleans.Coord.ServiceDiscovery;

/// <summary>Creates a provider of endpoints for each service that the application calls.</summary>
internal sealed class CoordEndpointProviderFactory : IServiceEndpointProviderFactory
{
    private readonly CoordServiceDirectory _directory;
    private readonly ILogger _log;

    public CoordEndpointProviderFactory(CoordDataSource source, string path)
    {
        _directory = source.CreateServiceDirectory(path);
        _log = (source.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger<CoordEndpointProvider>();
    }

    public bool TryCreateProvider(
        ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        // Registrations have no named endpoints. Another source may know the service by such a name.
        bool isMine = query.EndpointName is null && !query.ServiceName.Contains('/', StringComparison.Ordinal);
        provider = isMine ? new CoordEndpointProvider(_directory, query.ServiceName, _log) : null;
        return isMine;
    }
}
