using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Cli;

/// <summary><c>coord cert</c>.</summary>
internal sealed class CertCommand()
    : CliCommand("cert", "Create certificates for silos and clients, with an authority for tests")
{
    private const int DefaultDays = 365;
    private const int AuthorityYears = 10;
    private const int SerialBytes = 16;
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    private readonly Argument<string> _folder = new("folder") { Description = "The folder for the files" };
    private readonly Argument<string[]> _names = new("names")
    {
        Description = "One certificate for each: a silo's host names and addresses, HOST,HOST,IP, or a client's name",
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<int> _days = new("--days")
    {
        Description = "How long they are valid", DefaultValueFactory = _ => DefaultDays,
        HelpName = "N",
    };

    private readonly Option<bool> _client = new("--client")
    {
        Description = "For applications and people. Without it, the owner of a certificate can act as a silo",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord cert certs a.example,10.0.0.1 b.example c.example", "three silos, and an authority the first time"),
        ("coord cert certs --client app", "a client"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_folder, _names, _client, _days];

    /// <inheritdoc/>
    public override Task<int> RunAsync(CommandContext context)
    {
        string folder = context.Get(_folder)!;
        int days = context.Get(_days);
        if (days is < 1 or > AuthorityYears * DefaultDays)
        {
            throw CliException.Usage($"--days {days} is out of range: 1 to {AuthorityYears * DefaultDays}.");
        }

        Directory.CreateDirectory(folder);
        using X509Certificate2 authority = Authority(folder);
        List<string> made = [];
        foreach (string names in context.Get(_names)!)
        {
            string[] all = InputList.Split(names);
            made.Add(Issue(folder, authority, all, days, context.Get(_client)));
        }

        foreach (string name in made)
        {
            context.Out.WriteLine(Path.Combine(folder, name + ".pem"));
        }

        string ca = Path.Combine(folder, "ca.pem");
        context.Note("The key of each certificate is beside it, in NAME-key.pem. Anybody who has "
            + $"{Path.Combine(folder, "ca-key.pem")} can make more certificates: keep it away from servers.");
        context.Note(context.Get(_client)
            ? $"Use one like this: coord --ca {ca} --cert {folder}/NAME.pem --key {folder}/NAME-key.pem"
            : "These are for silos: settings ClientTls and PeerTls (docs/service/deployment.md). Their owners can "
                + "read and change everything. For applications and people, add --client.");
        return Task.FromResult(ExitCode.Ok);
    }

    private static X509Certificate2 Authority(string folder)
    {
        string file = Path.Combine(folder, "ca.pem");
        string keyFile = Path.Combine(folder, "ca-key.pem");
        if (File.Exists(file) || File.Exists(keyFile))
        {
            try
            {
                return X509Certificate2.CreateFromPemFile(file, keyFile);
            }
            catch (Exception e) when (e is CryptographicException or IOException)
            {
                throw new CliException($"{file} and {keyFile} cannot be used: {e.Message}");
            }
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        string name = "CN=coord test authority " + Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(4));
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(
            X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        X509Certificate2 made = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(AuthorityYears));
        Write(folder, "ca", made.ExportCertificatePem(), key);
        return made;
    }

    private static string Issue(string folder, X509Certificate2 authority, string[] names, int days, bool isClient)
    {
        string first = names.Length > 0 ? names[0] : throw CliException.Usage("A name is empty.");
        if (first is "ca" || first.Any(c => !char.IsAsciiLetterOrDigit(c) && c is not ('.' or '-' or '_' or ':')))
        {
            throw CliException.Usage($"'{first}' is not a host name, an address or a client's name.");
        }

        string file = first.Replace(':', '-');
        RefuseOthersFile(Path.Combine(folder, file + ".pem"), isClient);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=" + first, key, HashAlgorithmName.SHA256);
        var alternatives = new SubjectAlternativeNameBuilder();
        foreach (string name in names)
        {
            if (IPAddress.TryParse(name, out IPAddress? address))
            {
                alternatives.AddIpAddress(address);
            }
            else
            {
                alternatives.AddDnsName(name);
            }
        }

        request.CertificateExtensions.Add(alternatives.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        // A member is both a server and a client. Other members refuse a certificate that is for clients only.
        (Oid server, Oid client) = (new(ServerUsage), new("1.3.6.1.5.5.7.3.2"));
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension(isClient ? [client] : [server, client], false));
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority, true, false));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        DateTimeOffset end = now.AddDays(days);
        DateTimeOffset last = authority.NotAfter.ToUniversalTime();
        using X509Certificate2 made = request.Create(
            authority, now.AddDays(-1), end < last ? end : last, RandomNumberGenerator.GetBytes(SerialBytes));
        Write(folder, file, made.ExportCertificatePem(), key);
        return file;
    }

    // A new certificate may replace only one of its own kind.
    private static void RefuseOthersFile(string file, bool isClient)
    {
        if (file.EndsWith("-key.pem", StringComparison.OrdinalIgnoreCase))
        {
            throw CliException.Usage($"{file} is the name of a key's file. Choose a name that does not end in -key.");
        }

        try
        {
            using X509Certificate2? old =
                File.Exists(file) ? X509CertificateLoader.LoadCertificateFromFile(file) : null;
            bool? wasSilo = old?.Extensions.OfType<X509EnhancedKeyUsageExtension>()
                .All(static usage => usage.EnhancedKeyUsages[ServerUsage] is not null);
            if (wasSilo == isClient)
            {
                throw new CliException(
                    $"{file} belongs to a {(isClient ? "silo" : "client")}. To renew it, "
                    + $"{(isClient ? "leave out" : "add")} --client. Otherwise, choose another name.",
                    ExitCode.Conflict);
            }
        }
        catch (CryptographicException)
        {
            throw new CliException($"{file} is not a certificate. Move it, or choose another name.", ExitCode.Conflict);
        }
    }

    private static void Write(string folder, string name, string certificate, ECDsa key)
    {
        File.WriteAllText(Path.Combine(folder, name + ".pem"), certificate + "\n");
        string keyFile = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"{name}-key.pem"));
        // An old file would keep its permissions.
        File.Delete(keyFile);
        using var writer = new StreamWriter(PrivateFile.Create(keyFile));
        writer.WriteLine(key.ExportPkcs8PrivateKeyPem());
    }
}
