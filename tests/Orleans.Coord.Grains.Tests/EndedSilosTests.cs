using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Grains.Clustering;
using Orleans.Runtime;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Silos in the membership table whose processes have ended without a word.</summary>
public class EndedSilosTests
{
    [Fact]
    public async Task Silos_of_this_machine_at_whose_ports_nobody_listens_are_declared_dead()
    {
        var store = new Store();
        var table = new StoredMembershipTable(store);
        using var running = new TcpListener(IPAddress.Loopback, 0);
        running.Start();
        var free = new IPEndPoint(IPAddress.Loopback, FreePorts.Find());
        (IPEndPoint, string)[] silos =
        [
            ((IPEndPoint)running.LocalEndpoint, Dns.GetHostName()), (free, Dns.GetHostName()),
            (new(IPAddress.Parse("192.0.2.1"), 1), Dns.GetHostName()), (free, "another machine"),
            // This machine can bind the address, but it is not its own.
            (new(IPAddress.Any, free.Port), "another machine"),
        ];
        foreach ((IPEndPoint address, string host) in silos)
        {
            var silo = new MembershipEntry
            {
                SiloAddress = SiloAddress.New(address, store.Table.Silos.Count + 1), SiloName = "silo", HostName = host,
                Status = SiloStatus.Active,
            };
            Assert.True(await table.InsertRow(silo, (await table.ReadAll()).Version.Next()));
        }

        // Another silo that starts at the same time changes the table first.
        store.Disturbances = 1;
        await new LivenessTable(table, new(), _ => null, _ => false, TimeProvider.System, NullLogger.Instance)
        {
            Self = SiloAddress.New(IPAddress.Loopback, 1, 1),
        }.DeclareEndedAsync(CancellationToken.None);

        SiloStatus[] expected = [SiloStatus.Active, SiloStatus.Dead, .. Enumerable.Repeat(SiloStatus.Active, 3)];
        Assert.Equal(expected, store.Table.Silos.Select(silo => silo.Status));
    }

    private sealed class Store : ISiloTableStore
    {
        public SiloTable Table { get; } = new();

        public int Disturbances { get; set; }

        public Task InitializeAsync() => Task.CompletedTask;

        public Task<SiloTable> ReadAsync() => Task.FromResult(Table);

        public Task<bool> ChangeAsync(Func<SiloTable, bool> change)
        {
            Table.Version += Disturbances > 0 ? 1 : 0;
            Disturbances = 0;
            return Task.FromResult(change(Table));
        }
    }
}
