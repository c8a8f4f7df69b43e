// An Orleans application with a consensus group, a singleton and a job for each tenant. Its own silos carry them.
//
//     dotnet run --project samples/Tenants       three silos in this process; one of them stops
//
// On the machines a, b and c, with a key from `coord key new ensemble.key`:
//
//     Tenants silo --members a,b,c --key ensemble.key --data /srv/own   without --data, a silo that carries none
//
// Such a silo reads commands: list, and with a tenant add, bill, lock, unlock, remove, start (its work) and stop.
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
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
    "--data", Path.Combine(folder.FullName, $"{index + 1}"), "--environment", "Development",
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
    await silos[0].Services.GetRequiredService<TenantWork>().StartAsync(tenant, reportSchedule: "* * * * * *");
}

await silos[0].StopAsync();
Console.WriteLine("the first silo has stopped");
foreach (string tenant in tenants)
{
    Console.WriteLine($"{tenant}: invoice {await invoices[1].BillAsync(tenant)}");
    await AwaitReportAsync(silos[1].Services.GetRequiredService<CoordJobs>(), tenant);
    await silos[1].Services.GetRequiredService<TenantWork>().StopAsync(tenant);
    Console.WriteLine($"{tenant}: its poller and its report went on, and are removed now");
}

await Task.WhenAll(silos[1..].Select(static silo => silo.StopAsync()));
Array.ForEach(silos, static silo => silo.Dispose());
folder.Delete(recursive: true);

// A report asks the tenant's poller, so one that succeeds shows that both work.
static async Task AwaitReportAsync(CoordJobs jobs, string tenant)
{
    DateTimeOffset since = DateTimeOffset.UtcNow;
    while (!(await jobs.GetAsync(Report.Name, tenant))!.Runs.Any(
        run => run.StartedAt > since && run.Outcome == CoordJobOutcome.Succeeded))
    {
        await Task.Delay(TimeSpan.FromMilliseconds(200));
    }
}

static async Task<string> DoneAsync(Task work)
{
    await work;
    return "done";
}

static async Task ReadCommandsAsync(IServiceProvider services)
{
    var invoices = services.GetRequiredService<Invoices>();
    var namespaces = services.GetRequiredService<CoordNamespaces>();
    var work = services.GetRequiredService<TenantWork>();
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
                ["start", var name] => await DoneAsync(work.StartAsync(name, reportSchedule: "@hourly")),
                ["stop", var name] => await DoneAsync(work.StopAsync(name)),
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
