using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Runtime;

/// <summary>
/// Makes the identity of a Kerberos principal as ZooKeeper does, so that imported access control lists match. The first
/// rule that fits gives the short name. Host and realm follow it, unless the settings remove them.
/// </summary>
internal sealed partial class PrincipalRules
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    private readonly KerberosSettings _settings;

    // Each takes the realm and the parts of the name, and returns the short name, or null if it does not fit.
    private readonly List<Func<string[], string?>> _rules = [];

    /// <exception cref="StartupException">A rule cannot be read.</exception>
    public PrincipalRules(KerberosSettings settings, string ownRealm)
    {
        _settings = settings;
        for (string rest = settings.AuthToLocal.Trim(); rest.Length > 0;)
        {
            Match rule = RuleText().Match(rest);
            _rules.Add(
                !rule.Success ? throw Invalid(rest, "it must be DEFAULT or RULE:[PARTS:FORMAT](REGEX)s/FROM/TO/")
                : rule.Groups["parts"].Success ? Compile(rule)
                : parts => parts[0] == ownRealm ? parts[1] : null);
            rest = rest[rule.Length..].TrimStart();
        }
    }

    /// <summary>
    /// The id in the scheme <c>sasl</c>. A principal that the rules cannot shorten keeps its whole name, with the
    /// realm, so a user of another realm never passes for one of ours.
    /// </summary>
    public string IdentityOf(string principal)
    {
        Match name = Principal().Match(principal);
        (string user, string host, string realm) = (name.Groups[1].Value, name.Groups[2].Value, name.Groups[3].Value);
        string[] parts = host.Length == 0 ? [realm, user] : [realm, user, host];
        string? shortName = name.Success ? _rules.Select(rule => rule(parts)).FirstOrDefault(n => n is not null) : null;
        return string.IsNullOrEmpty(shortName) || shortName.AsSpan().ContainsAny('/', '@')
            ? principal
            : shortName + (_settings.RemoveHost || host.Length == 0 ? "" : "/" + host)
                + (_settings.RemoveRealm ? "" : "@" + realm);
    }

    private static Func<string[], string?> Compile(Match rule)
    {
        int count = int.Parse(rule.Groups["parts"].Value, CultureInfo.InvariantCulture);
        string format = rule.Groups["format"].Value;
        if (Parameter().Matches(format).Any(p => p.Length != 2 || p.Value[1] - '0' > count))
        {
            throw Invalid(rule.Value, $"its format may only use $0 to ${count}");
        }

        try
        {
            Regex? filter = Pattern("filter") is { } whole ? New($@"\A(?:{whole})\z") : null;
            Regex? from = Pattern("from") is { } part ? New(part) : null;
            string to = from is null ? "" : JavaPattern.TranslateReplacement(rule.Groups["to"].Value, from);
            int times = rule.Groups["all"].Success ? -1 : 1;
            return parts =>
            {
                string? text = parts.Length == count + 1
                    ? Parameter().Replace(format, p => parts[p.Value[1] - '0'])
                    : null;
                return text is null || filter?.IsMatch(text) == false ? null : from?.Replace(text, to, times) ?? text;
            };
        }
        catch (ArgumentException e)
        {
            throw Invalid(rule.Value, e.Message.TrimEnd('.'));
        }

        string? Pattern(string name) =>
            rule.Groups[name] is { Success: true } java ? JavaPattern.Translate(java.Value) : null;

        static Regex New(string pattern) => new(pattern, RegexOptions.CultureInvariant, _patience);
    }

    private static StartupException Invalid(string rule, string why) =>
        new($"Setting Coord:Kerberos:AuthToLocal has the rule '{rule}', which cannot be used: {why}.");

    [GeneratedRegex(
        @"\A(DEFAULT|RULE:\[(?<parts>[0-9]):(?<format>[^\]]*)\](\((?<filter>[^)]*)\))?"
        + "(s/(?<from>[^/]*)/(?<to>[^/]*)/(?<all>g)?)?)")]
    private static partial Regex RuleText();

    // Names with more parts, or with escaped characters, are not shortened.
    [GeneratedRegex(@"\A([^/@\\]+)(?:/([^/@\\]+))?@([^/@\\]+)\z")]
    private static partial Regex Principal();

    [GeneratedRegex(@"\$[0-9]*")]
    private static partial Regex Parameter();
}
