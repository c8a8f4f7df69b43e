using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Gateway;

/// <summary>How bad a finding is. The numbers are the values of the metric <c>coord_health</c>.</summary>
internal enum Severity
{
    /// <summary>All is well.</summary>
    Good = 0,

    /// <summary>It works, but needs attention.</summary>
    Warning = 1,

    /// <summary>Something does not work.</summary>
    Bad = 2,
}

/// <summary>A check that a server does not pass.</summary>
/// <param name="Check">The check's name, one of <see cref="Health.Checks"/>.</param>
/// <param name="Severity">How bad it is.</param>
/// <param name="What">What is wrong, as a clause in lower case that can follow the server's name.</param>
/// <param name="Advice">What to do, in whole sentences.</param>
internal sealed record HealthProblem(string Check, Severity Severity, string What, string Advice)
{
    /// <summary>What is wrong and what to do, in whole sentences.</summary>
    public string Text => $"{char.ToUpperInvariant(What[0])}{What[1..]}. {Advice}".TrimEnd();
}

/// <summary>A server's judgement of its own health, as <c>hlth</c> and <c>/commands/health</c> answer it.</summary>
/// <param name="State">Its role, <c>looking</c> or <c>read-only</c>; <c>silent</c> if its replica is stuck.</param>
/// <param name="Zxid">The newest write that it has applied.</param>
/// <param name="Problems">What is wrong, the worst first.</param>
internal sealed record HealthReport(string State, long Zxid, IReadOnlyList<HealthProblem> Problems)
{
    /// <summary>The four-letter word that asks for it. A silo answers it whatever its whitelist says.</summary>
    public const string Word = "hlth";

    /// <summary>The check that fails while the silos' reports on their namespaces are old.</summary>
    public const string OldReportsCheck = "namespaces_unknown";

    /// <summary>Whether <see cref="OldReportsCheck"/> fails.</summary>
    public bool HasOldReports => Problems.Any(static one => one.Check == OldReportsCheck);

    /// <summary>Whether the silo that was asked has no member of the namespace, so another has answered.</summary>
    public bool IsCarried { get; init; }

    /// <summary>The bytes of all paths and data; null if the answer lacks it.</summary>
    public long? DataBytes { get; init; }

    /// <summary>The age of its process; null if the answer lacks it.</summary>
    public long? UptimeMs { get; init; }

    /// <summary>Reads a server's answer; null if it is something else.</summary>
    public static HealthReport? TryParse(string? text)
    {
        try
        {
            return JsonNode.Parse(text ?? "null") is JsonObject json && json["problems"] is JsonArray problems
                ? new(Text(json, "state"), Convert.ToInt64(Text(json, "zxid"), 16), [.. problems.Select(Problem)])
                {
                    IsCarried = json.ContainsKey("carried"),
                    DataBytes = (long?)json["data_bytes"],
                    UptimeMs = (long?)json["uptime_ms"],
                }
                : null;
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException
            or ArgumentException or OverflowException)
        {
            return null;
        }

        static HealthProblem Problem(JsonNode? one) => new(
            Text(one, "check"), Text(one, "severity") == "warn" ? Severity.Warning : Severity.Bad, Text(one, "what"),
            Text(one, "advice"));

        static string Text(JsonNode? json, string name) => (string?)json?[name] ?? throw new FormatException(name);
    }

    /// <summary>Adds its fields to an answer.</summary>
    public JsonObject AddTo(JsonObject answer)
    {
        answer["state"] = State;
        answer["zxid"] = "0x" + Zxid.ToString("x", CultureInfo.InvariantCulture);
        (answer["data_bytes"], answer["uptime_ms"]) = (DataBytes, UptimeMs);
        answer["problems"] = new JsonArray([.. Problems.Select(static one => (JsonNode)new JsonObject
        {
            ["check"] = one.Check,
            ["severity"] = one.Severity == Severity.Bad ? "fail" : "warn",
            ["what"] = one.What,
            ["advice"] = one.Advice,
        })]);
        if (IsCarried)
        {
            answer["carried"] = true;
        }

        return answer;
    }
}
