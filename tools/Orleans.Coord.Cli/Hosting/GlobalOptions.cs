using System.CommandLine;
using System.Globalization;

namespace Orleans.Coord.Cli;

/// <summary>The options that every command accepts.</summary>
internal static class GlobalOptions
{
    /// <summary>Which servers to ask.</summary>
    public static readonly Option<string?> Servers = Make<string?>(
        "--servers", "HOST:PORT,...", "The servers, with an optional root: HOST:PORT,HOST:PORT/ROOT "
        + "(or COORD_SERVERS; default localhost:2181)", "-s", "--server");

    /// <summary>The caller's credentials.</summary>
    public static readonly Option<string[]> Auth = Make<string[]>(
        "--auth", "SCHEME:CREDENTIALS",
        "Credentials: digest:USER:PASSWORD, sasl:USER:PASSWORD, or kerberos[=SERVICE] for your ticket; can be repeated "
        + "(or COORD_AUTH)");

    /// <summary>Encrypt, and trust the certificate authorities of this machine.</summary>
    public static readonly Option<bool> Tls = Make<bool>(
        "--tls", null,
        "Use TLS, and trust the certificate authorities of this machine. With --tls=false, passwords and tokens may "
        + "cross the network in plain text (or COORD_TLS)");

    /// <summary>Encrypt, and trust only the authorities in this file.</summary>
    public static readonly Option<string?> Ca = Make<string?>(
        "--ca", "FILE", "Use TLS, and trust the certificate authorities in this PEM file (or COORD_CA)");

    /// <summary>The caller's certificate.</summary>
    public static readonly Option<string?> Certificate = Make<string?>(
        "--cert", "FILE", "Use TLS with your certificate in this PEM file (or COORD_CERT)");

    /// <summary>The ensemble's key, or that of the caller's certificate.</summary>
    public static readonly Option<string?> Key = Make<string?>(
        "--key", "FILE",
        "The ensemble's key, to act as an administrator; or the PEM file with the key of --cert (or COORD_KEY)");

    /// <summary>How long to wait for a connection and for each answer.</summary>
    public static readonly Option<string?> Timeout = Make<string?>(
        "--timeout", "TIME", "How long to wait for a connection and for each answer: 500ms, 10s, 2m (default 10s)");

    /// <summary>Print JSON.</summary>
    public static readonly Option<bool> Json = Make<bool>("--json", null, "Print JSON, for programs");

    /// <summary>Print only the result.</summary>
    public static readonly Option<bool> Quiet = Make<bool>(
        "--quiet", null, "Print only the result, without headings, notes and progress", "-q");

    /// <summary>All of them, in the order of the help.</summary>
    public static IReadOnlyList<Option> All { get; } =
    [
        Servers, DatabaseOption.Option, DatabaseOption.Application, NamespaceOption.Option, Auth, Tls, Ca, Certificate,
        Key, Timeout, Json, Quiet,
    ];

    /// <summary>Reads a time like <c>500ms</c>, <c>10s</c>, <c>2m</c>, <c>1h</c> or a number of seconds.</summary>
    /// <exception cref="CliException">It cannot be read.</exception>
    public static TimeSpan ParseTime(string text, string option)
    {
        (string number, double unitMs) = text switch
        {
            _ when text.EndsWith("ms", StringComparison.Ordinal) => (text[..^2], 1),
            _ when text.EndsWith('s') => (text[..^1], 1000),
            _ when text.EndsWith('m') => (text[..^1], 60_000),
            _ when text.EndsWith('h') => (text[..^1], 3_600_000),
            _ when text.EndsWith('d') => (text[..^1], 86_400_000),
            _ => (text, 1000d),
        };
        return double.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double value)
            && value > 0 && value * unitMs <= int.MaxValue
            ? TimeSpan.FromMilliseconds(value * unitMs)
            : throw CliException.Usage($"{option} {text} is not a valid time. Write for instance 500ms, 10s or 2m.");
    }

    private static Option<T> Make<T>(string name, string? value, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, HelpName = value, Recursive = true };
}
