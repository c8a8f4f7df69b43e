using System.Net;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Silos of this machine whose processes have ended without a word. Orleans waits about 20 seconds for the answers of
/// such silos before a new one may join, because a new one usually has another port.
/// </summary>
internal static class EndedSilos
{
    /// <summary>Declares them dead in Orleans' membership table. Nobody listens at their ports any more.</summary>
    /// <param name="table">The table. It need not be initialized.</param>
    /// <param name="own">This silo's address.</param>
    /// <param name="cancelled">Ends the work.</param>
    public static async Task DeclareDeadAsync(IMembershipTable table, IPAddress own, CancellationToken cancelled)
    {
        await table.InitializeMembershipTableAsync(tryInitTableVersion: true, cancelled);
        while (true)
        {
            MembershipTableData silos = await table.ReadAllAsync(cancelled);
            if (silos.Members.FirstOrDefault(row => HasEnded(row.Item1, own)) is not var (silo, etag))
            {
                return;
            }

            // If another silo has changed the table in the meantime, the next round reads what it wrote.
            silo.Status = SiloStatus.Dead;
            await table.UpdateRowAsync(silo, etag, silos.Version.Next(), cancelled);
        }
    }

    // A free port alone proves nothing. Some machines can bind any address, and each has its own loopback.
    private static bool HasEnded(MembershipEntry silo, IPAddress own)
    {
        IPEndPoint address = silo.SiloAddress.Endpoint;
        bool isHere = IPAddress.IsLoopback(address.Address)
            ? silo.HostName == Dns.GetHostName()
            : address.Address.Equals(own);
        return isHere && silo.Status == SiloStatus.Active && FreePorts.IsFree(address.Port, address.Address);
    }
}
