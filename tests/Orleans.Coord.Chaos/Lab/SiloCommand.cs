using System.Diagnostics;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>How a silo of each shape is started. Those of a cluster keep the default time-outs of elections.</summary>
internal static class SiloCommand
{
    /// <summary>So many silos of a cluster are in its list. The others join as observers.</summary>
    public const int Founders = 3;

    /// <summary>After so long without a silo, the others rebuild its members of namespaces.</summary>
    public const int HealAfterMs = 15_000;

    public static string KeyFile(Options options) => Path.Combine(options.Folder, "ensemble.key");

    /// <summary>The servers of an application that keeps the log in its store. Their hosts follow the silos'.</summary>
    public static (IStoreServer Store, RedisServer Clustering) Servers(Options options, Network network) => (
        options.Store == "redis"
            ? new RedisServer(options.Members + 1, options, network)
            : new PostgresServer(options.Members + 1, options, network),
        new(options.Members + 2, options, network));

    public static ProcessStartInfo Of(Member member, Options options, Network network)
    {
        string data = member.DataFolder;
        string founders = string.Join(',', Enumerable.Range(1, Founders).Select(id => network.ClientAddress(id).Host));
        bool joins = member.Id > Founders;
        List<string> settings =
        [
            // Small files, so that segments roll and snapshots are taken and sent within a short run. In a soak, even
            // the log of a quiet namespace must reach its full size in the first half.
            $"SegmentBytes={(options.IsSoak ? 1 : 8) << 20}", $"SnapshotLogBytes={(options.IsSoak ? 1 : 8) << 19}",
            "DiskReserveBytes=33554432", "TickTimeMs=1000", "FourLetterWords=srvr,mntr",
        ];
        // The load has no login, and a disk may be in memory. A release that is tried may not know these settings.
        string[] lab = KnowsSettingsOfLab(options) ? ["AllowAnonymous=any", "TemporaryData=true"] : [];
        settings.AddRange(lab);
        if (options.IsCluster)
        {
            settings.AddRange($"AdminPort={Member.AdminPort}", $"MaxTreeBytes={32 << 20}", "ContainerCheckMs=2000");
        }

        if (options.Namespaces.Count > 0)
        {
            settings.AddRange($"NamespaceMemoryBytes={2L << 30}", $"HealAfterMs={HealAfterMs}");
        }

        // Only now, because older releases do not know the setting. An application has it by default.
        if (options.Shape == Shape.Program && member.NewId is not null)
        {
            settings.Add("ReplaceLostMember=true");
        }

        string[] arguments = options.Shape switch
        {
            Shape.Standalone =>
            [
                options.Silo, "up", "--data", data, "--address", network.Settings(member.Id).ClientHost,
                "--port", $"{network.ClientAddress(member.Id).Port}",
                .. Set([
                    .. settings, $"EnsembleKeyFile={KeyFile(options)}", $"ReplicaId={member.Id}",
                    $"Members={network.Settings(member.Id).Members}",
                ]),
            ],
            Shape.Program =>
            [
                options.Silo, "up", joins ? "--join" : "--cluster", founders, "--key", KeyFile(options), "--data", data,
                .. Set(settings),
            ],
            Shape.Kept =>
            [
                options.Application, $"members={founders}", $"key={KeyFile(options)}", $"data={data}",
                $"clustering={Servers(options, network).Clustering.ConnectionString}", $"silo={member.Id}",
                $"address={member.Host}", $"port={NamespaceNetwork.SiloPort}",
                $"clientPort={network.ClientAddress(member.Id).Port}", $"holders={options.HasHolders}",
                .. settings.Select(one => $"set:{one}"),
            ],
            Shape.Store =>
            [
                options.Application, $"store={Servers(options, network).Store.Kind}",
                $"connection={Servers(options, network).Store.ConnectionString}",
                $"clustering={Servers(options, network).Clustering.ConnectionString}", $"silo={member.Id}",
                $"address={member.Host}", $"port={NamespaceNetwork.SiloPort}", $"healthPort={Member.AdminPort}",
                $"clientPort={network.ClientAddress(member.Id).Port}", "set:TickTimeMs=1000",
                $"holders={options.HasHolders}",
                .. lab.Select(one => $"set:{one}"),
            ],
            _ =>
            [
                options.Application, $"members={founders}", $"key={KeyFile(options)}", $"silo={member.Id}",
                $"first={member.Starts == 0}", $"soak={options.IsSoak}", $"holders={options.HasHolders}",

                // The host would otherwise watch its folder for new settings, and so see each write of each silo.
                "hostBuilder:reloadConfigOnChange=false",
                .. member.HasData ? [$"data={data}", $"join={joins}", .. settings.Select(one => $"set:{one}")]
                    : Array.Empty<string>(),
            ],
        };
        string[] mishaps = options.IsApplication ? [$"blockSeconds={options.BlockSeconds}"] : [];
        // As in a container. Linux drops the signals with which process 1 would end itself.
        string[] asFirst = options.HasCall ? ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"] : [];
        string[] words = [.. asFirst, .. network.Launcher(member.Id), .. arguments, .. mishaps];
        var start = new ProcessStartInfo(words[0], words[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = options.Folder,
        };
        if (member.ClockAhead > TimeSpan.Zero)
        {
            // The loader replaces $LIB. The monotonic clock stays, because the witness goes by it.
            start.Environment["LD_PRELOAD"] = "/usr/$LIB/faketime/libfaketimeMT.so.1";
            start.Environment["FAKETIME"] = $"+{(int)member.ClockAhead.TotalSeconds}";
            start.Environment["FAKETIME_DONT_FAKE_MONOTONIC"] = "1";
            start.Environment["FAKETIME_FORCE_MONOTONIC_FIX"] = "0";
            start.Environment["NO_FAKE_STAT"] = "1";
        }

        return start;

        static IEnumerable<string> Set(IEnumerable<string> all) =>
            all.SelectMany(one => (string[])["--set", $"Coord:{one}"]);
    }

    private static bool KnowsSettingsOfLab(Options options) => Directory.EnumerateFiles(
            Path.GetDirectoryName(Path.GetFullPath(options.IsApplication ? options.Application : options.Silo))!,
            "Orleans.Coord.*.dll")
        .Any(static file => File.ReadAllBytes(file).AsSpan().IndexOf("get_TemporaryData"u8) >= 0);
}
