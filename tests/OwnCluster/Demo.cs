using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace OwnCluster;

/// <summary>Runs three silos as processes of this machine, and counts before and after one of them is killed.</summary>
internal static class Demo
{
    private const int Attempts = 10;

    public static async Task<int> RunAsync()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("own-cluster-");
        string key = Path.Combine(folder.FullName, "ensemble.key");
        await File.WriteAllTextAsync(key, Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        string[] members = FreeAddresses(3);
        string[] cluster = ["--members", string.Join(',', members), "--key", key];
        // The temporary folder may be in memory, which a silo accepts only in development.
        string[] common = ["silo", .. cluster, "--environment", "Development"];
        Process[] silos = [.. members.Select((address, index) => Start(
            [.. common, "--address", address, "--data", Path.Combine(folder.FullName, $"{index + 1}")]))];
        try
        {
            await Task.WhenAll(silos.Select(static silo => AwaitLineAsync(silo, "ready")));
            Console.WriteLine("three silos run");
            await CountAsync(cluster);
            silos[0].Kill();
            Console.WriteLine("the first silo is killed");
            await CountAsync(cluster);
            return 0;
        }
        finally
        {
            foreach (Process silo in silos)
            {
                silo.Kill();
                await silo.WaitForExitAsync();
                silo.Dispose();
            }

            folder.Delete(recursive: true);
        }
    }

    // A call fails until the other silos have declared the killed one dead.
    private static async Task CountAsync(string[] cluster)
    {
        for (int attempt = 1; ; attempt++)
        {
            using Process client = Start(["count", .. cluster]);
            try
            {
                Console.WriteLine(await AwaitLineAsync(client, "count"));
                await client.WaitForExitAsync();
                return;
            }
            catch (IOException) when (attempt < Attempts)
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
            }
        }
    }

    private static Process Start(string[] arguments) =>
        Process.Start(new ProcessStartInfo("dotnet", [typeof(Demo).Assembly.Location, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;

    private static async Task<string> AwaitLineAsync(Process process, string beginning)
    {
        Task<string> errors = process.StandardError.ReadToEndAsync();
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.StartsWith(beginning, StringComparison.Ordinal))
            {
                _ = process.StandardOutput.ReadToEndAsync();
                return line;
            }
        }

        throw new IOException($"A process has ended: {await errors}");
    }

    private static string[] FreeAddresses(int count)
    {
        TcpListener[] listeners =
            [.. Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0))];
        Array.ForEach(listeners, static listener => listener.Start());
        string[] addresses = [.. listeners.Select(static listener => $"{listener.LocalEndpoint}")];
        Array.ForEach(listeners, static listener => listener.Dispose());
        return addresses;
    }
}
