using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Tenants;

/// <summary>Numbers invoices. Each tenant has a namespace, so none can fill or block the tree of another.</summary>
internal sealed class Invoices(CoordNamespaces namespaces)
{
    /// <summary>Any silo may call this, also for a tenant that exists.</summary>
    public Task<CoordNamespaceInfo> AddTenantAsync(string tenant) => namespaces.CreateIfAbsentAsync(tenant);

    /// <summary>Waits until nobody else bills this tenant.</summary>
    public Task<CoordHandle> LockAsync(string tenant) =>
        new CoordLock(namespaces.GetDataSource(tenant), "/invoices/lock").AcquireAsync(TimeSpan.FromSeconds(30));

    /// <summary>Writes the tenant's next invoice, and returns its number.</summary>
    public async Task<long> BillAsync(string tenant)
    {
        await using CoordHandle held = await LockAsync(tenant);
        return await new CoordCounter(namespaces.GetDataSource(tenant), "/invoices/last").IncrementAsync();
    }
}
