// Holds locks until it is killed; holders.py and benchmarks/holders run it. See Contender for its lines.
using System.Globalization;
using Orleans.Coord.Client;
using Orleans.Coord.Holder;

switch (args)
{
    case ["sdk" or "in-order", string servers, string timeoutMs, string writeEveryMs, .. string[] names]:
        var own = new CoordClientOptions
        {
            ConnectionString = servers,
            SessionTimeout = Ms(timeoutMs),
            ShuffleServers = args[0] == "sdk",
        };
        await Task.WhenAll(names.Select(name => Contender.RunAsync(new CoordDataSource(own), name, Ms(writeEveryMs))));
        return 0;
    case ["grains", string members, string key, string options, string timeoutMs, string name]:
        await Hosts.RunClientAsync(members, key, options, Ms(timeoutMs), name);
        return 0;
    case ["silo", string members, string key, string address, string folder, string port, string listenPort]:
        await Hosts.RunSiloAsync(
            members, key, address, folder == "-" ? null : folder, Number(port), Number(listenPort));
        return 0;
    case ["tenants", string members, string key, string address, string folder, string port]:
        await TenantChurn.RunSiloAsync(members, key, address, folder, port);
        return 0;
    default:
        await Console.Error.WriteLineAsync("""
            usage: Orleans.Coord.Holder sdk|in-order CONNECTION-STRING SESSION-MS WRITE-EVERY-MS NAME...
                   Orleans.Coord.Holder grains MEMBERS KEY-FILE CONNECTION-STRING SESSION-MS NAME
                   Orleans.Coord.Holder silo MEMBERS KEY-FILE ADDRESS DATA-FOLDER|- SILO-PORT LISTEN-PORT
                   Orleans.Coord.Holder tenants MEMBERS KEY-FILE ADDRESS DATA-FOLDER CLIENT-PORT
            """);
        return 2;
}

static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

static TimeSpan Ms(string text) => TimeSpan.FromMilliseconds(Number(text));
