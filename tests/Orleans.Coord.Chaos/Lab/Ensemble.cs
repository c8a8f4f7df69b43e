using System.Security.Cryptography;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>The members of one ensemble, each on a host and a disk of its own where that is permitted.</summary>
internal sealed class Ensemble
{
    /// <summary>Builds hosts and disks. The members do not run yet.</summary>
    /// <exception cref="LabException">What it takes is not permitted here.</exception>
    public Ensemble(Options options)
    {
        File.WriteAllText(SiloCommand.KeyFile(options), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        Shell.Run(["chmod", "600", SiloCommand.KeyFile(options)]);
        Network = options.HasHosts ? new NamespaceNetwork(options.Members) : new ProxyNetwork(options.Members);
        long? diskBytes = !options.HasHosts ? null : options.IsCluster ? 768L << 20 : 256L << 20;
        Members = [.. Enumerable.Range(1, options.Members).Select(id => new Member(
            id, options, Network, new MemberDisk(Path.Combine(options.Folder, $"disk{id}"), diskBytes)))];
        WithData = [.. Members.Where(member => member.HasData)];
    }

    public Network Network { get; }

    public IReadOnlyList<Member> Members { get; }

    /// <summary>The members that have a replica, and serve clients.</summary>
    public IReadOnlyList<Member> WithData { get; }

    /// <summary>How clients name it.</summary>
    public string ConnectionString => string.Join(',', WithData.Select(member => member.ClientAddress));

    /// <summary>The member that leads, if one says so.</summary>
    public Member? Leader() => WithData.FirstOrDefault(member => member.IsRunning && member.Mode() == "leader");

    /// <summary>Mends everything: cuts, disks, frozen and dead members.</summary>
    public void Heal()
    {
        Network.Heal();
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

        Network.Dispose();
    }
}
