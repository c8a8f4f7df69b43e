using System.Globalization;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Diagnostics;

/// <summary>The form in which the dashboard's page gets znodes, and the outcomes of changes.</summary>
internal static class DashboardJson
{
    /// <summary>Why there is nothing to show while there is no leader.</summary>
    public const string NotServed = "This silo serves no clients now. The overview says why";

    /// <summary>The most bytes of a znode's data that are sent.</summary>
    public const int MaxDataBytes = 64 * 1024;

    /// <summary>
    /// An id or a zxid in hexadecimal. It is a text, because a browser's numbers are not exact enough.
    /// </summary>
    public static string Hex(long number) => "0x" + number.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>The catalog of namespaces and the silos' reports, as their znodes have them.</summary>
    /// <param name="catalog">Null if there is none.</param>
    /// <param name="status">Null if there is none.</param>
    /// <param name="isStale">Whether nobody renews the reports.</param>
    public static JsonObject Grid(byte[]? catalog, byte[]? status, bool isStale)
    {
        try
        {
            return new JsonObject
            {
                ["catalog"] = catalog is null ? null : JsonNode.Parse(catalog),
                ["status"] = status is null ? null : JsonNode.Parse(status),
                ["stale"] = isStale,
                ["error"] = null,
            };
        }
        catch (System.Text.Json.JsonException e)
        {
            return new JsonObject { ["error"] = $"The catalog of namespaces cannot be read: {e.Message}" };
        }
    }

    /// <summary>A znode's parts that its access control list lets the caller read.</summary>
    /// <param name="path">Its path.</param>
    /// <param name="stat">Its stat.</param>
    /// <param name="read">The result of reading its data.</param>
    /// <param name="data">Its data, if they could be read.</param>
    /// <param name="acl">Its access control list; null if the caller may not read it.</param>
    public static JsonObject Znode(
        string path, Stat stat, CoordErrorCode read, ReadOnlySpan<byte> data, IEnumerable<Acl>? acl)
    {
        var answer = new JsonObject
        {
            ["path"] = path,
            ["error"] = read == CoordErrorCode.Ok ? null : WhyUnread(read),
            ["stat"] = StatOf(stat),
        };
        if (read == CoordErrorCode.Ok)
        {
            answer["data"] = Convert.ToBase64String(data[..Math.Min(data.Length, MaxDataBytes)]);
            answer["data_length"] = data.Length;
        }

        if (acl is not null)
        {
            answer["acl"] = new JsonArray([.. acl.Select(static entry => (JsonNode)new JsonObject
            {
                ["scheme"] = entry.Scheme,
                ["id"] = entry.Id,
                ["permissions"] = $"{entry.Permissions}",
            })]);
        }

        return answer;
    }

    /// <summary>A client's address. A session inside a silo's process has none, and reports a placeholder.</summary>
    public static string Origin(string address) =>
        address.StartsWith("255.255.255.255:", StringComparison.Ordinal) ? "inside a silo" : address;

    /// <summary>An array of texts.</summary>
    public static JsonArray Texts(IEnumerable<string> texts) =>
        new([.. texts.Select(static text => JsonValue.Create(text))]);

    /// <summary>The outcome of a change.</summary>
    /// <param name="path">The znode's path, which the server completes for a sequential one.</param>
    /// <param name="code">The server's answer.</param>
    /// <param name="problem">The server's problem, if it has refused the change without a reason.</param>
    public static JsonObject Changed(string path, CoordErrorCode code, string? problem = null) => new()
    {
        ["path"] = path,
        ["error"] = code == CoordErrorCode.Ok ? null : problem ?? Explain(code),
        ["code"] = $"{code}",
    };

    /// <summary>Why something was not done, for the reader of the page.</summary>
    public static string Explain(CoordErrorCode code) => code switch
    {
        CoordErrorCode.NoNode => "There is no such znode, or its parent is gone.",
        CoordErrorCode.NodeExists => "A znode with this name already exists.",
        CoordErrorCode.NotEmpty => "It has children. Delete them first, or use: coord rm -r",
        CoordErrorCode.BadVersion => "Somebody else has changed it. Nothing was overwritten.",
        CoordErrorCode.NoAuth =>
            "You have no permission. Log in as a user in its access control list.",
        CoordErrorCode.AuthFailed => "The server does not know this user or password. Log in again.",
        CoordErrorCode.InvalidAcl =>
            "The server refuses this access control list. It needs at least one entry, and each id must fit its "
            + "scheme. An entry for yourself (auth) works only if you have logged in as user:password.",
        CoordErrorCode.NoChildrenForEphemerals => "The parent is ephemeral, and ephemeral znodes have no children.",
        CoordErrorCode.QuotaExceeded => "It would exceed a quota.",
        CoordErrorCode.BadArguments => "This name is not valid, or reserved by ZooKeeper.",
        CoordErrorCode.Unimplemented =>
            "This server does not allow znodes with a time to live. Enable them with Coord:ExtendedTypes.",
        CoordErrorCode.NotReadOnly => "There is no quorum now, so nothing can be changed.",
        CoordErrorCode.ConnectionLoss =>
            "The connection was lost before the answer came. Check whether the change happened before you try again.",
        CoordErrorCode.SystemError =>
            "The servers refuse writes other than deletes. Most likely the tree is full (Coord:MaxTreeBytes), or their "
            + "disks are. `coord status` says which.",
        _ => $"The server refuses it: {code}.",
    };

    /// <summary>Why something cannot be shown.</summary>
    public static string WhyUnread(CoordErrorCode code) => code switch
    {
        CoordErrorCode.NoNode => "There is no such znode.",
        CoordErrorCode.NoAuth => "You have no permission to read it. Log in as a user in its access control list.",
        _ => Explain(code),
    };

    private static JsonObject StatOf(Stat stat) => new()
    {
        ["kind"] = Znodes.Kind(stat),
        ["version"] = stat.Version,
        ["cversion"] = stat.Cversion,
        ["aversion"] = stat.Aversion,
        ["ctime"] = stat.Ctime,
        ["mtime"] = stat.Mtime,
        ["czxid"] = Hex(stat.Czxid),
        ["mzxid"] = Hex(stat.Mzxid),
        ["pzxid"] = Hex(stat.Pzxid),
        ["owner"] = Znodes.IsEphemeral(stat) ? Hex(stat.EphemeralOwner) : null,
        ["data_length"] = stat.DataLength,
        ["children"] = stat.NumChildren,
    };
}
