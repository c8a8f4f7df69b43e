// An Orleans application with a consensus group for each tenant. Its own silos carry the groups.
//
//     dotnet run --project samples/Tenants       three silos in this process; one of them stops
//
// On the machines a, b and c, with a key from `coord key new ensemble.key`:
//
//     Tenants silo --members a,b,c --key ensemble.key --data /srv/own   without --data, a silo that carries none
//
// Such a silo reads commands: add TENANT, bill TENANT, lock TENANT, unlock TENANT, remove TENANT, list.
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Tenants;

if (args is ["silo", .. var options])
{
    using IHost host = TenantSilo.Build(options);
    await host.StartAsync();
    Console.WriteLine("ready");
    _ = Task.Run(() => ReadCommandsAsync(host.Services));
    await host.WaitForShutdownAsync();
    return;
}

DirectoryInfo folder = Directory.CreateTempSubdirectory("tenants-");
string key = Path.Combine(folder.FullName, "ensemble.key");
await File.WriteAllTextAsync(key, Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
string[] members = FreeAddresses(3);
IHost[] silos = [.. members.Select((address, index) => TenantSilo.Build(
[
    "--members", string.Join(',', members), "--key", key, "--address", address,
    "--data", Path.Combine(folder.FullName, $"{index + 1}"),
]))];
await Task.WhenAll(silos.Select(static silo => silo.StartAsync()));
Invoices[] invoices = [.. silos.Select(static silo => silo.Services.GetRequiredService<Invoices>())];
string[] tenants = ["acme", "globex"];
foreach (string tenant in tenants)
{
    CoordNamespaceInfo made = await invoices[0].AddTenantAsync(tenant);
    long[] numbers = await Task.WhenAll(invoices.Select(silo => silo.BillAsync(tenant)));
    Array.Sort(numbers);
    Console.WriteLine($"{tenant}, on silos {string.Join(',', made.Silos)}: invoices {string.Join(',', numbers)}");
}

await silos[0].StopAsync();
Console.WriteLine("the first silo has stopped");
foreach (string tenant in tenants)
{
    Console.WriteLine($"{tenant}: invoice {await invoices[1].BillAsync(tenant)}");
}

await Task.WhenAll(silos[1..].Select(static silo => silo.StopAsync()));
Array.ForEach(silos, static silo => silo.Dispose());
folder.Delete(recursive: true);

static async Task ReadCommandsAsync(IServiceProvider services)
{
    var invoices = services.GetRequiredService<Invoices>();
    var namespaces = services.GetRequiredService<CoordNamespaces>();
    Dictionary<string, CoordHandle> held = [];
    while (await Console.In.ReadLineAsync() is { } line)
    {
        try
        {
            Console.WriteLine(line.Split(' ') switch
            {
                ["add", var name] => $"on silos {string.Join(',', (await invoices.AddTenantAsync(name)).Silos)}",
                ["bill", var name] => $"invoice {await invoices.BillAsync(name)}",
                ["lock", var name] => $"token {(held[name] = await invoices.LockAsync(name)).FencingToken}",
                ["unlock", var name] when held.Remove(name, out CoordHandle? handle) => await UnlockAsync(handle),
                ["remove", var name] => await namespaces.DeleteAsync(name) ? "removed" : "no such tenant",
                ["list"] => $"tenants {string.Join(',', (await namespaces.ListAsync()).Select(one => one.Name))}",
                _ => "unknown command",
            });
        }
        catch (Exception e) when (e is CoordException or TimeoutException or ArgumentException)
        {
            Console.WriteLine($"failed: {e.Message}");
        }
    }
}

static async Task<string> UnlockAsync(CoordHandle handle)
{
    await using (handle)
    {
        return handle.HandleLostToken.IsCancellationRequested ? "the lock was lost" : "unlocked";
    }
}

static string[] FreeAddresses(int count)
{
    TcpListener[] listeners =
        [.. Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0))];
    Array.ForEach(listeners, static listener => listener.Start());
    string[] addresses = [.. listeners.Select(static listener => $"{listener.LocalEndpoint}")];
    Array.ForEach(listeners, static listener => listener.Dispose());
    return addresses;
}
