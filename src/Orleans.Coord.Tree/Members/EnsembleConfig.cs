using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;

namespace Orleans.Coord.Tree;

/// <summary>
/// The members that the group is to have, as in <c>/zookeeper/config</c>, and the removed ones. A removed id never
/// returns, so a wiped disk cannot vote a second time with it. The consensus group follows this list, one change at a
/// time. Immutable.
/// </summary>
public sealed class EnsembleConfig
{
    private const ulong Seed = 0x5EED_0000_0000_0006;

    private EnsembleConfig(EnsembleMember[] members, EnsembleMember[] removed, long version)
    {
        Members = members;
        Removed = removed;
        Version = version;
        RemovedText = removed.Length == 0 ? [] : Encoding.UTF8.GetBytes(string.Join('\n', (object[])removed));
    }

    /// <summary>
    /// No ensemble: one silo alone, or a group whose first leader has not written the configuration yet.
    /// </summary>
    public static EnsembleConfig None { get; } = new([], [], 0);

    /// <summary>The members, by ascending id.</summary>
    public IReadOnlyList<EnsembleMember> Members { get; }

    /// <summary>The removed members with their last addresses, by ascending id.</summary>
    public IReadOnlyList<EnsembleMember> Removed { get; }

    /// <summary>The zxid of the entry that made it. A conditional <c>reconfig</c> names it.</summary>
    public long Version { get; }

    /// <summary>Whether there are no members.</summary>
    public bool IsEmpty => Members.Count == 0;

    /// <summary>Whether all ids are from 1 to 255, and no member is also a removed one.</summary>
    internal bool HasPossibleIds => CanFollow(this) && Removed.All(static gone => gone.Id is >= 1 and <= byte.MaxValue);

    internal byte[] RemovedText { get; }

    /// <summary>Part of the machine's digest; 0 while nobody was removed.</summary>
    internal ulong RemovedDigest => RemovedText.Length == 0 ? 0 : TreeHash.Bytes(RemovedText, Seed);

    /// <summary>The member of that id, or null.</summary>
    public EnsembleMember? Find(ReplicaId id)
    {
        foreach (EnsembleMember member in Members)
        {
            if (member.Id == id.Value)
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>Whether the member once belonged to the ensemble and was removed.</summary>
    public bool WasRemoved(ReplicaId id) => WasRemoved((long)id.Value);

    /// <summary>ZooKeeper's text (QuorumMaj.toString): a line for each member, then <c>version=HEX</c>.</summary>
    public byte[] ToText()
    {
        var text = new StringBuilder();
        foreach (EnsembleMember member in Members)
        {
            text.Append(member).Append('\n');
        }

        return Encoding.UTF8.GetBytes(
            text.Append("version=").Append(Version.ToString("x", NumberFormatInfo.InvariantInfo)).ToString());
    }

    /// <summary>
    /// Reads the text of <see cref="ToText"/> and the lines of the removed members. Empty text means none.
    /// </summary>
    public static bool TryRead(
        ReadOnlySpan<byte> text, ReadOnlySpan<byte> removed, [NotNullWhen(true)] out EnsembleConfig? config)
    {
        config = null;
        if (text.IsEmpty && removed.IsEmpty)
        {
            config = None;
            return true;
        }

        string[] lines = Encoding.UTF8.GetString(text).Split('\n');
        if (!lines[^1].StartsWith("version=", StringComparison.Ordinal)
            || !long.TryParse(
                lines[^1].AsSpan("version=".Length), NumberStyles.AllowHexSpecifier, NumberFormatInfo.InvariantInfo,
                out long version)
            || !TryReadLines(lines.AsSpan(..^1), out SortedDictionary<long, EnsembleMember> members)
            || !TryReadLines(
                removed.IsEmpty ? [] : Encoding.UTF8.GetString(removed).Split('\n'),
                out SortedDictionary<long, EnsembleMember> gone))
        {
            return false;
        }

        config = new EnsembleConfig([.. members.Values], [.. gone.Values], version);
        return true;
    }

    /// <summary>
    /// The configuration after a request, before the checks that concern only its effect; see <see cref="CanFollow"/>.
    /// Returns false if the request is invalid.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="version">The zxid of the request's entry.</param>
    /// <param name="featureLevel">The level at which to apply it, see <see cref="FeatureLevels"/>.</param>
    /// <param name="next">The new configuration.</param>
    public bool TryChange(
        in ReconfigRequest request, long version, byte featureLevel, [NotNullWhen(true)] out EnsembleConfig? next)
    {
        next = null;
        var members = new SortedDictionary<long, EnsembleMember>();
        if (request.NewMembers is not null)
        {
            if (!TryReadLines(request.NewMembers.Split(',', '\n'), out members))
            {
                return false;
            }
        }
        else
        {
            foreach (EnsembleMember member in Members)
            {
                members.Add(member.Id, member);
            }

            if (!TryLeave(request.Leaving, members) || !TryJoin(request.Joining, members, featureLevel))
            {
                return false;
            }
        }

        if (!HasVoter(members))
        {
            return false;
        }

        var removed = new SortedDictionary<long, EnsembleMember>();
        foreach (EnsembleMember member in Removed)
        {
            removed.Add(member.Id, member);
        }

        foreach (EnsembleMember member in Members)
        {
            if (!members.ContainsKey(member.Id))
            {
                removed.Add(member.Id, member);
            }
        }

        next = new EnsembleConfig([.. members.Values], [.. removed.Values], version);
        return true;
    }

    /// <summary>Whether every id can be a member's: from 1 to 255, and not removed before.</summary>
    internal bool CanFollow(EnsembleConfig previous)
    {
        foreach (EnsembleMember member in Members)
        {
            if (member.Id is < 1 or > byte.MaxValue || previous.WasRemoved(member.Id))
            {
                return false;
            }
        }

        return true;
    }

    private bool WasRemoved(long id)
    {
        foreach (EnsembleMember member in Removed)
        {
            if (member.Id == id)
            {
                return true;
            }
        }

        return false;
    }

    private static bool TryLeave(string? leaving, SortedDictionary<long, EnsembleMember> members)
    {
        foreach (string text in Items(leaving))
        {
            if (!long.TryParse(
                text, NumberStyles.AllowLeadingSign, NumberFormatInfo.InvariantInfo, out long id))
            {
                return false;
            }

            members.Remove(id);
        }

        return true;
    }

    private static bool TryJoin(string? joining, SortedDictionary<long, EnsembleMember> members, byte featureLevel)
    {
        foreach (string text in Items(joining))
        {
            if (!EnsembleMember.TryParse(text, out EnsembleMember? joiner) || joiner.Clients.Length == 0)
            {
                return false;
            }

            foreach (EnsembleMember member in members.Values)
            {
                if (member.Id != joiner.Id && member.ConflictsWith(joiner, featureLevel))
                {
                    return false;
                }
            }

            members[joiner.Id] = joiner;
        }

        return true;
    }

    // As in ZooKeeper, a line must be a member or the version of an older configuration.
    private static bool TryReadLines(ReadOnlySpan<string> lines, out SortedDictionary<long, EnsembleMember> members)
    {
        members = [];
        foreach (string line in lines)
        {
            string text = line.Trim();
            if (text.Length == 0 || text.StartsWith("version=", StringComparison.Ordinal))
            {
                continue;
            }

            bool readable = text.StartsWith("server.", StringComparison.Ordinal)
                && EnsembleMember.TryParse(text, out EnsembleMember? member)
                && members.TryAdd(member.Id, member);
            if (!readable)
            {
                return false;
            }
        }

        return true;
    }

    private static bool HasVoter(SortedDictionary<long, EnsembleMember> members)
    {
        foreach (EnsembleMember member in members.Values)
        {
            if (!member.IsObserver)
            {
                return true;
            }
        }

        return false;
    }

    private static string[] Items(string? list) => list?.Split(
        ',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];
}
