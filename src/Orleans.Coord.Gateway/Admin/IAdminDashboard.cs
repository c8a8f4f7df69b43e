using Microsoft.AspNetCore.Routing;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>The dashboard on the admin port. The host implements this, because the dashboard needs the SDK.</summary>
internal interface IAdminDashboard
{
    /// <summary>Makes the dashboard of one replica.</summary>
    delegate IAdminDashboard Factory(ReportSource source, AdminAnswers answers, ICoordFrontend frontend);

    /// <summary>Adds the routes.</summary>
    void Map(IEndpointRouteBuilder routes);

    /// <summary>Records the charts until it is cancelled, whether a page is open or not.</summary>
    Task RecordAsync(CancellationToken cancellationToken);
}
