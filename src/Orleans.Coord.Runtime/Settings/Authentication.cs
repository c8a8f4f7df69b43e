using System.Reflection;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime;

/// <summary>How clients prove who they are, according to the settings.</summary>
internal static partial class Authentication
{
    /// <exception cref="StartupException">A provider cannot be loaded, or the keytab cannot be used.</exception>
    public static AuthenticationOptions OptionsOf(CoordSettings settings) => new()
    {
        SuperUsers = SuperUsers.Of(settings),
        DigestAlgorithms = DigestAlgorithmsOf(settings),
        CertificateAttributes = InputList.Split(settings.ClientTls.Identity),
        ExistsNeedsRead = settings.ExistsNeedsRead,
        RootAdmins = settings.RootAdmins,
        SaslUsers = settings.Sasl.Users,
        Kerberos = settings.Kerberos.IsOn ? new KerberosAcceptor(settings.Kerberos) : null,
        RequiredSchemes = Split(settings.RequireAuth),
        Providers = [.. Split(settings.AuthProviders).Select(Load)],
    };

    /// <summary>The hashes of the scheme digest. Their names are Java's, with or without the hyphen.</summary>
    /// <exception cref="StartupException">One is unknown, or this system lacks it.</exception>
    public static HashAlgorithmName[] DigestAlgorithmsOf(CoordSettings settings) =>
    [
        .. InputList.Split(settings.DigestAlgorithm).DefaultIfEmpty("").Select(static name =>
            name.Replace("-", "", StringComparison.Ordinal).ToUpperInvariant() switch
            {
                "SHA1" or "SHA" => HashAlgorithmName.SHA1,
                "SHA256" => HashAlgorithmName.SHA256,
                "SHA384" => HashAlgorithmName.SHA384,
                "SHA512" => HashAlgorithmName.SHA512,
                "SHA3256" when SHA3_256.IsSupported => HashAlgorithmName.SHA3_256,
                "SHA3384" when SHA3_384.IsSupported => HashAlgorithmName.SHA3_384,
                "SHA3512" when SHA3_512.IsSupported => HashAlgorithmName.SHA3_512,
                _ => throw new StartupException(
                    $"Setting Coord:DigestAlgorithm has '{name}'; it must be SHA1, SHA-256, SHA-384 or SHA-512, or, "
                    + "where the operating system has them, SHA3-256, SHA3-384 or SHA3-512."),
            }).Distinct(),
    ];

    /// <summary>Names the super users whose digests no login can match.</summary>
    public static void Warn(ILogger log, CoordSettings settings)
    {
        int[] lengths =
            [.. DigestAlgorithmsOf(settings).Select(static hash => Tree.CallerIdentities.DigestId("", hash).Length)];
        foreach (string id in SuperUsers.OfDigest(settings))
        {
            int colon = id.IndexOf(':', StringComparison.Ordinal);
            if (!lengths.Contains(id.Length - colon))
            {
                UselessDigest(log, id[..colon], settings.DigestAlgorithm);
            }
        }
    }

    /// <summary>The items of a list with commas. They may contain blanks.</summary>
    public static string[] Split(string list) =>
        list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    [LoggerMessage(
        571, LogLevel.Warning,
        "The super user {User} cannot log in: its hash in Coord:SuperDigest is not one of {Algorithm}. Set "
        + "Coord:DigestAlgorithm to the hash that made it, or make a new one with `coord member digest`")]
    private static partial void UselessDigest(ILogger logger, string user, string algorithm);

    private static IAuthenticationProvider Load(string place)
    {
        int colon = place.LastIndexOf(':');
        if (colon <= 0)
        {
            throw Cannot(place, "it must be path/of/library.dll:Full.Type.Name");
        }

        try
        {
            Type? type = Assembly.LoadFrom(Path.GetFullPath(place[..colon])).GetType(place[(colon + 1)..]);
            return type is null
                ? throw Cannot(place, "the library has no such type")
                : Activator.CreateInstance(type) as IAuthenticationProvider
                    ?? throw Cannot(place, $"the type does not implement {nameof(IAuthenticationProvider)}");
        }
        catch (Exception e) when (e is IOException or BadImageFormatException or MissingMethodException
            or TargetInvocationException)
        {
            throw Cannot(place, (e.InnerException ?? e).Message);
        }
    }

    private static StartupException Cannot(string place, string why) =>
        new($"Setting Coord:AuthProviders names '{place}', which cannot be used: {why}.");
}
