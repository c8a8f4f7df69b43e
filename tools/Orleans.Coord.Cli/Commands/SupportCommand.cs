using System.CommandLine;
using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Cli;

/// <summary><c>coord support</c>.</summary>
internal sealed partial class SupportCommand()
    : CliCommand("support", "Collect what a bug report needs in one archive, without secrets or data")
{
    private static readonly string[] _words = ["srvr", "mntr", "conf", "cons", "dirs", "wchs", "isro", "ruok", "envi"];

    private readonly Argument<string?> _file = new("file")
    {
        Description = "The archive (default coord-support-TIME.tar.gz)", Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string[]> _admin = new("--admin")
    {
        Description = "Admin servers whose metrics to include, HOST:PORT; can be repeated", HelpName = "HOST:PORT",
    };

    private readonly Option<string[]> _log = new("--log")
    {
        Description = "Log files to include; can be repeated", HelpName = "FILE",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord support --servers a:2181,b:2181,c:2181 --admin a:8080 --log a.log", "look at it before you send it"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_file, _admin, AdminLink.TokenFile, _log];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        DateTime now = DateTime.UtcNow;
        string file = context.Get(_file)
            ?? string.Create(CultureInfo.InvariantCulture, $"coord-support-{now:yyyyMMdd-HHmmss}.tar.gz");
        if (File.Exists(file))
        {
            throw new CliException($"{file} already exists. Choose another name, or delete it.", ExitCode.Conflict);
        }

        List<(string Name, string Text)> parts = await GatherAsync(context);
        await using (FileStream output = PrivateFile.Create(file))
        await using (var zip = new GZipStream(output, CompressionLevel.Optimal))
        await using (var tar = new TarWriter(zip))
        {
            foreach ((string name, string text) in parts)
            {
                var entry = new PaxTarEntry(TarEntryType.RegularFile, "coord-support/" + name)
                {
                    DataStream = new MemoryStream(Encoding.UTF8.GetBytes(text)), ModificationTime = now,
                };
                await tar.WriteEntryAsync(entry, context.Cancellation);
            }
        }

        context.Out.WriteLine(file);
        context.Note(
            $"{Units.Count(parts.Count, "file")}. Passwords, tokens and keys are removed. The archive contains "
            + "clients' addresses, but no znode's data. Look at it before you send it");
        return ExitCode.Ok;
    }

    /// <summary>Removes everything that looks like a secret.</summary>
    /// <param name="text">Any text.</param>
    /// <param name="known">Known secrets, which are removed wherever they appear.</param>
    internal static string Clean(string text, IEnumerable<string> known)
    {
        const string Removed = "[removed]";
        foreach (string secret in known.Where(static one => one.Length > 0))
        {
            text = text.Replace(secret, Removed, StringComparison.Ordinal);
        }

        text = PrivateKey().Replace(text, Removed);
        text = Bearer().Replace(text, "$1" + Removed);
        text = UrlPassword().Replace(text, "$1" + Removed);
        return Secret().Replace(text, "$1" + Removed);
    }

    private async Task<List<(string Name, string Text)>> GatherAsync(CommandContext context)
    {
        ConnectionSettings settings = context.Link.Settings;
        string[] known =
        [
            .. settings.Auth.Select(static auth => Encoding.UTF8.GetString(auth.Secret.Span))
                .SelectMany(static text => new[] { text, text[(text.IndexOf(':', StringComparison.Ordinal) + 1)..] }),
        ];
        List<(string Name, string Text)> parts = [];
        void Add(string name, string text) => parts.Add((name, Clean(text, known)));
        Version? version = typeof(SupportCommand).Assembly.GetName().Version;
        Add("about.txt", string.Create(
            CultureInfo.InvariantCulture,
            $"coord {version}\n{Environment.OSVersion}\n.NET {Environment.Version}\nservers {settings.ServerNames}\n"
            + $"{(settings.Namespace is { } space ? $"namespace {space}\n" : "")}gathered {DateTime.UtcNow:u}\n"));
        foreach (ServerAddress server in settings.Servers)
        {
            foreach (string word in _words)
            {
                Add($"{FileName(server.ToString())}/{word}.txt", await AskAsync(context, server, word));
            }
        }

        var findings = new StringWriter();
        foreach (Finding finding in await new Examination(settings, mayWrite: false, context.Cancellation).RunAsync())
        {
            findings.WriteLine($"{finding.Word}  {finding.What} {finding.Advice}");
        }

        Add("doctor.txt", findings.ToString());
        foreach ((string name, string text) in await ReadGridAsync(context))
        {
            Add(name, text);
        }

        string prefix = AdminLink.PrefixOf(context);
        foreach (string admin in context.Get(_admin) ?? [])
        {
            Add($"{FileName(admin)}/metrics.txt", await ReadAsync(context, admin, prefix + "/metrics"));
            Add($"{FileName(admin)}/readyz.txt", await ReadAsync(context, admin, prefix + "/readyz"));
        }

        foreach (string log in context.Get(_log) ?? [])
        {
            using var reader = new StreamReader(SharedFile.OpenRead(log));
            Add("logs/" + FileName(Path.GetFileName(log)), await reader.ReadToEndAsync(context.Cancellation));
        }

        return parts;
    }

    // The catalog and the silos' reports, if the cluster has namespaces.
    private static async Task<(string Name, string Text)[]> ReadGridAsync(CommandContext context)
    {
        await using var link = new Link(context.Link.Settings.OfCluster());
        try
        {
            (byte[]? catalog, byte[]? status) = await GridLink.ReadZnodesAsync(link, context.Cancellation);
            return catalog is null ? [] :
            [
                ("namespaces/catalog.json", Encoding.UTF8.GetString(catalog)),
                ("namespaces/status.json", Encoding.UTF8.GetString(status ?? [])),
            ];
        }
        catch (Exception e) when (e is CliException or CoordException)
        {
            // doctor.txt says why there is no session.
            return [];
        }
    }

    private static async Task<string> AskAsync(CommandContext context, ServerAddress server, string word)
    {
        try
        {
            return await FourLetterWords.AskAsync(context.Link.Settings, server, word, context.Cancellation)
                ?? "not allowed there\n";
        }
        catch (IOException e)
        {
            return $"{server} {e.Message}\n";
        }
    }

    private static async Task<string> ReadAsync(CommandContext context, string admin, string path)
    {
        using HttpClient http = AdminLink.ClientFor(admin, context.Link.Settings, AdminLink.TokenFileOf(context));
        http.Timeout = context.Link.Settings.Timeout;
        try
        {
            using HttpResponseMessage answer = await http.GetAsync(
                new Uri(path, UriKind.Relative), context.Cancellation);
            return $"{(int)answer.StatusCode}\n" + await answer.Content.ReadAsStringAsync(context.Cancellation);
        }
        catch (HttpRequestException e)
        {
            return AdminLink.Unreachable(admin, e) + "\n";
        }
        catch (OperationCanceledException) when (!context.Cancellation.IsCancellationRequested)
        {
            return $"{admin} does not answer in time\n";
        }
    }

    private static string FileName(string text) => UnusualLetter().Replace(text, "-");

    [GeneratedRegex("[^A-Za-z0-9._-]")]
    private static partial Regex UnusualLetter();

    [GeneratedRegex("-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----", RegexOptions.Singleline)]
    private static partial Regex PrivateKey();

    [GeneratedRegex(@"(?i)(authorization:?\s*\S+\s+)\S+")]
    private static partial Regex Bearer();

    [GeneratedRegex(@"(://[^\s/:@]*:)\S{1,256}(?=@)")]
    private static partial Regex UrlPassword();

    // KEY=value, "key": "two words", key: value; a connection string's Password='value';
    [GeneratedRegex(
        """(?i)((?:password|passwd|pwd|secret|token|credential|superdigest|ensemblekey|secret_access_key"""
        + """|sasl(?:__|:)users(?:__|:)[^\s=:"]+)"?\s*[=:]\s*["']?)(?:(?<=")[^"\n]+|(?<=')[^'\n]+|[^\s"',;]+)""")]
    private static partial Regex Secret();
}
