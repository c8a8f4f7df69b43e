using System.Security.Cryptography;
using Orleans.Coord.Chaos.Checks;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>The members of one ensemble, each on a host and a disk of its own where that is permitted.</summary>
internal sealed class Ensemble
{
    private readonly RedisServer? _clustering;

    /// <summary>Builds hosts and disks. The members do not run yet.</summary>
    /// <exception cref="LabException">What it takes is not permitted here.</exception>
    public Ensemble(Options options)
    {
        File.WriteAllText(SiloCommand.KeyFile(options), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        Shell.Run(["chmod", "600", SiloCommand.KeyFile(options)]);
        bool hasStore = options.Shape == Shape.Store;
        int hosts = options.Members + (hasStore || options.Shape == Shape.Kept ? 2 : 0);
        Network = options.HasHosts ? new NamespaceNetwork(hosts) : new ProxyNetwork(hosts);
        if (options.ArePortsClosed)
        {
            NamespaceNetwork.ClosePorts(options.Members);
        }

        if (hosts > options.Members)
        {
            // Orleans' membership has a server of its own, because Orleans starts no silo without it.
            (IStoreServer store, _clustering) = SiloCommand.Servers(options, Network);
            Store = hasStore ? store : null;
            Store?.Start();
            _clustering.Start();
        }

        long? diskBytes = !options.HasHosts || hasStore ? null : options.IsCluster ? 768L << 20 : 256L << 20;
        Members = [.. Enumerable.Range(1, options.Members).Select(id => new Member(
            id, options, Network, new MemberDisk(Path.Combine(options.Folder, $"disk{id}"), diskBytes)))];
        Members.ToList().ForEach(member => member.Stated += Hear);
        WithData = [.. Members.Where(member => member.HasData)];
        Worker = new Worker(options, ConnectionString, Hear);
    }

    public Network Network { get; }

    /// <summary>The application's grain storage, if the log is in it.</summary>
    public IStoreServer? Store { get; }

    public Bystanders Bystanders { get; } = new();

    public HoldHistory Holds { get; } = new();

    public WorkHistory Work { get; } = new();

    /// <summary>An application that is only a client of the silos. It runs beside the holders.</summary>
    public Worker Worker { get; }

    public IReadOnlyList<Member> Members { get; }

    /// <summary>The members that have a replica, and serve clients.</summary>
    public IReadOnlyList<Member> WithData { get; }

    /// <summary>How clients name it.</summary>
    public string ConnectionString => string.Join(',', WithData.Select(member => member.ClientAddress));

    /// <summary>The member that leads, if one says so.</summary>
    public Member? Leader() => WithData.FirstOrDefault(member => member.IsRunning && member.Mode() == "leader");

    /// <summary>Takes what a silo or a holder has said.</summary>
    public void Hear(Fact fact)
    {
        Bystanders.Add(fact);
        Holds.Add(fact);
        Work.Add(fact);
    }

    /// <summary>Kills a silo, and deletes its data. If it has any, it must replace its member by itself.</summary>
    public void Wipe(Member member)
    {
        member.End("KILL");
        if (Store is null)
        {
            // Ids grow, and no other silo joins meanwhile.
            Directory.Delete(member.DataFolder, recursive: true);
            member.NewId = WithData.Max(one => one.SiloId) + 1;
        }
    }

    /// <summary>Deletes the data of all silos, which have ended, and those of the store.</summary>
    public void WipeAll()
    {
        if (Store is not null)
        {
            Store.Kill();
            Directory.Delete(Store.Folder, recursive: true);
        }

        foreach (Member member in WithData.Where(_ => Store is null))
        {
            Directory.Delete(member.DataFolder, recursive: true);
            member.NewId = null;
        }
    }

    /// <summary>Mends everything: cuts, disks, frozen and dead members.</summary>
    public void Heal()
    {
        Network.Heal();
        Store?.Start();
        foreach (Member member in Members)
        {
            member.Disk.Heal();
            member.Signal("CONT");
            member.Start();
        }
    }

    /// <summary>What keeps it from having one member that leads, and all others behind that one.</summary>
    public IEnumerable<string> Lacking()
    {
        List<(int Id, string? Mode)> modes = [.. WithData.Select(member => (member.Id, member.Mode()))];
        int leaders = modes.Count(one => one.Mode == "leader");
        return modes.Where(one => one.Mode is not ("leader" or "follower" or "observer"))
            .Select(one => $"member {one.Id} does not serve")
            .Concat(leaders == 1 ? [] : [$"{leaders} members lead"]);
    }

    public void End()
    {
        foreach (Member member in Members)
        {
            member.End("KILL");
        }

        Worker.End("KILL");
        Store?.Kill();
        _clustering?.Kill();
        Network.Dispose();
    }
}
