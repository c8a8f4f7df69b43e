using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>A reconfig request: members that join and leave, or the whole new list.</summary>
/// <param name="Joining">Members to add or change, <c>server.ID=SPEC</c> separated by commas; or null.</param>
/// <param name="Leaving">Ids to remove, separated by commas; or null.</param>
/// <param name="NewMembers">All members, separated by commas or line breaks; null for an incremental change.</param>
/// <param name="ExpectedVersion">The version of the configuration that the request is to change; −1 for any.</param>
public readonly record struct ReconfigRequest(
    string? Joining, string? Leaving, string? NewMembers, long ExpectedVersion)
{
    private const int BytesPerMember = 256;

    /// <summary>Reads a request's body. Returns false if the bytes are not one.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out ReconfigRequest request)
    {
        var reader = new JuteReader(body);
        request = new ReconfigRequest(Text(ref reader), Text(ref reader), Text(ref reader), reader.ReadLong());
        return !reader.Failed;
    }

    /// <summary>
    /// Whether a request's body names more than <see cref="CoordLimits.MaxReconfigMembers"/>, or is too long for any
    /// list of members. Each new member is compared with all others.
    /// </summary>
    public static bool NamesTooMany(ReadOnlySpan<byte> body) =>
        body.Length > CoordLimits.MaxReconfigMembers * BytesPerMember
        || Separators(body) >= CoordLimits.MaxReconfigMembers;

    /// <summary>The ids that it would give to later holders.</summary>
    internal IEnumerable<ReplicaId> ReturningIds => (NewMembers ?? Joining ?? "").Split(',', '\n')
        .Select(static line => EnsembleMember.TryParse(line.Trim(), out EnsembleMember? member) ? member.Id : 0)
        .Where(Tenures.IsLater).Select(Tenures.IdOf);

    /// <summary>About how many pairs of members a request's body makes the replica compare.</summary>
    internal static long PairsOf(ReadOnlySpan<byte> body) => Separators(body) * Separators(body) / 2;

    private static long Separators(ReadOnlySpan<byte> body) => body.Count((byte)',') + body.Count((byte)'\n');

    /// <summary>Whether these identities may change the members, and the expected version is not outdated.</summary>
    public bool IsAllowed(CoordStateMachine machine, ReadOnlySpan<byte> identities) =>
        (ExpectedVersion == -1 || ExpectedVersion >= machine.Ensemble.Version)
        && machine.Tree.Find(Reconfiguration.ConfigPath) is { } config
        && AclRules.Allows(config.Acl, Permissions.Write, identities);

    /// <summary>Appends the request's body.</summary>
    public void Write(JuteWriter output)
    {
        WriteText(output, Joining);
        WriteText(output, Leaving);
        WriteText(output, NewMembers);
        output.WriteLong(ExpectedVersion);
    }

    private static string? Text(ref JuteReader reader)
    {
        ReadOnlySpan<byte> bytes = reader.ReadBuffer(out bool isNull);
        return isNull ? null : Encoding.UTF8.GetString(bytes);
    }

    private static void WriteText(JuteWriter output, string? text) =>
        output.WriteBufferOrNull(text is null ? null : Encoding.UTF8.GetBytes(text));
}
