using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;

namespace Orleans.Coord.Tree;

/// <summary>
/// The members that the group is to have, as in <c>/zookeeper/config</c>, and the removed ones. A removed id
/// returns only with a higher tenure, so a wiped disk cannot vote a second time with it. The consensus group follows
/// this list, one change at a time. Immutable.
/// </summary>
public sealed class EnsembleConfig
{
    private const ulong Seed = 0x5EED_0000_0000_0006;
    private const string ReturnedWord = "returned=";

    private EnsembleConfig(EnsembleMember[] members, EnsembleMember[] removed, int[] returned, long version)
    {
        Members = members;
        Removed = removed;
        Version = version;
        Returned = returned;
        RemovedText = TextOf(removed, returned);
    }

    /// <summary>
    /// No ensemble: one silo alone, or a group whose first leader has not written the configuration yet.
    /// </summary>
    public static EnsembleConfig None { get; } = new([], [], [], 0);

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

    /// <summary>The number of the newest holder of each id that has returned, ascending.</summary>
    internal int[] Returned { get; }

    /// <summary>The highest number that was ever listed.</summary>
    internal int HighestNumber =>
        Members.Concat(Removed).Select(static member => (int)member.Id).Concat(Returned).DefaultIfEmpty().Max();

    /// <summary>A line for each removed member, and one for <see cref="Returned"/>, if there are any.</summary>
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

    /// <summary>The tenure of an id's newest holder, who may be removed by now.</summary>
    internal ushort TenureOf(ReplicaId id)
    {
        foreach (int number in Returned)
        {
            if (Tenures.IdOf(number) == id)
            {
                return Tenures.Of(number);
            }
        }

        return 0;
    }

    /// <summary>The number of an id's newest holder.</summary>
    internal int NumberOf(ReplicaId id) => Tenures.NumberOf(id, TenureOf(id));

    /// <summary>Whether the member with this number was removed, or its id has a later holder.</summary>
    internal bool HasRetired(int number) => Tenures.IdOf(number) is var id
        && (number < NumberOf(id) || (number == NumberOf(id) && WasRemoved(id)));

    /// <summary>The configuration in which one member is left, as a voter.</summary>
    internal EnsembleConfig Only(EnsembleMember member, long version) => new(
        [member with { IsObserver = false }],
        [.. Members.Concat(Removed).Where(other => other.Id != member.Id).OrderBy(static other => other.Id)],
        Returned, version);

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
        string[] former = Encoding.UTF8.GetString(removed).Split(ReturnedWord, 2);
        if (!lines[^1].StartsWith("version=", StringComparison.Ordinal)
            || !long.TryParse(
                lines[^1].AsSpan("version=".Length), NumberStyles.AllowHexSpecifier, NumberFormatInfo.InvariantInfo,
                out long version)
            || !TryReadLines(lines.AsSpan(..^1), out SortedDictionary<long, EnsembleMember> members)
            || !TryReadLines(former[0].Split('\n'), out SortedDictionary<long, EnsembleMember> gone)
            || !TryReadNumbers(former.Length == 1 ? [] : former[1].Split(','), out int[] returned))
        {
            return false;
        }

        config = new EnsembleConfig([.. members.Values], [.. gone.Values], returned, version);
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

        // The leader has judged such a request by the members that it saw, so it must be conditional.
        bool mayReturn = featureLevel >= FeatureLevels.IdsReturn && request.ExpectedVersion == Version;
        int[] returned = mayReturn ? Return(members, removed) : Returned;

        foreach (EnsembleMember member in Members)
        {
            if (!members.ContainsKey(member.Id))
            {
                removed.Add(member.Id, member);
            }
        }

        next = new EnsembleConfig([.. members.Values], [.. removed.Values], returned, version);
        return true;
    }

    /// <summary>Whether every id can be a member's: from 1 to 255, and not removed in its tenure.</summary>
    internal bool CanFollow(EnsembleConfig previous)
    {
        foreach (EnsembleMember member in Members)
        {
            if (member.Id is < 1 or > byte.MaxValue || previous.HasRetired(NumberOf(member.Replica)))
            {
                return false;
            }
        }

        return true;
    }

    // Gives each new member that is named by its number the id in that number. Any other number stays, and is refused.
    private int[] Return(SortedDictionary<long, EnsembleMember> members, SortedDictionary<long, EnsembleMember> removed)
    {
        List<int> returned = [.. Returned];
        foreach (long number in members.Keys.Where(Tenures.IsLater).ToArray())
        {
            ReplicaId id = Tenures.IdOf(number);
            if (number > NumberOf(id) && Find(id) is null
                && members.TryAdd(id.Value, members[number] with { Id = id.Value }))
            {
                members.Remove(number);
                removed.Remove(id.Value);
                returned.Remove(NumberOf(id));
                returned.Add((int)number);
            }
        }

        return [.. returned.Order()];
    }

    private static byte[] TextOf(EnsembleMember[] removed, int[] returned)
    {
        IEnumerable<object> last = returned.Length == 0 ? [] : [ReturnedWord + string.Join(',', returned)];
        return Encoding.UTF8.GetBytes(string.Join('\n', removed.Concat(last)));
    }

    private static bool TryReadNumbers(string[] words, out int[] numbers)
    {
        numbers = Array.ConvertAll(words, static word =>
            int.TryParse(word, NumberStyles.None, NumberFormatInfo.InvariantInfo, out int n) ? n : 0);
        return numbers.All(static number => Tenures.IsLater(number))
            && numbers.DistinctBy(static number => Tenures.IdOf(number)).Count() == numbers.Length;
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
