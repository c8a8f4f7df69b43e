using System.Text.RegularExpressions;

namespace Orleans.Coord.Architecture.Tests;

/// <summary>What the documents point at is there.</summary>
public sealed partial class DocsTests
{
    // What a build or a package manager leaves behind is not ours.
    private static readonly string[] _foreign = ["bin", "obj", "artifacts", "node_modules", ".git"];

    private static IEnumerable<string> Documents => Directory
        .EnumerateFiles(Repository.Root, "*.md", SearchOption.AllDirectories)
        .Where(file => !Path.GetRelativePath(Repository.Root, file)
            .Split(Path.DirectorySeparatorChar).Intersect(_foreign).Any());

    [Fact]
    public void Every_test_that_a_document_names_exists()
    {
        ILookup<string, string> sources = Repository.Sources()
            .Where(f => f.StartsWith("tests", StringComparison.Ordinal))
            .ToLookup(
                f => Path.GetFileNameWithoutExtension(f)!,
                f => File.ReadAllText(Path.Combine(Repository.Root, f)));
        IEnumerable<Match> named = Documents.SelectMany(f => NamedTest().Matches(File.ReadAllText(f)));

        Assert.All(named, test => Assert.Contains(
            sources[test.Groups["type"].Value],
            text => text.Contains($" {test.Groups["method"].Value}(", StringComparison.Ordinal)));
    }

    [Fact]
    public void Every_path_that_a_document_names_exists() =>
        Assert.All(
            Documents.SelectMany(f => NamedPath().Matches(File.ReadAllText(f))).Select(m => m.Groups[1].Value),
            path => Assert.True(Path.Exists(Path.Combine(Repository.Root, path)), path));

    [Fact]
    public void Every_link_to_a_file_leads_to_one() =>
        Assert.All(
            Documents.SelectMany(f => Link().Matches(Code().Replace(File.ReadAllText(f), ""))
                .Select(m => (File: f, m.Groups[1].Value))),
            link => Assert.True(
                Path.Exists(Path.Combine(Path.GetDirectoryName(link.File)!, link.Value)),
                $"{Path.GetRelativePath(Repository.Root, link.File)} links to {link.Value}"));

    // The site has only some of the repository's files, and a link to another one fails its build.
    [Fact]
    public void Every_link_of_the_site_leads_to_a_page_of_the_site() =>
        Assert.All(
            Documents.Where(IsOnSite).SelectMany(f => Link().Matches(Code().Replace(File.ReadAllText(f), ""))
                .Select(m => (File: f, m.Groups[1].Value))),
            link => Assert.True(
                IsOnSite(Path.GetFullPath(link.Value, Path.GetDirectoryName(link.File)!)),
                $"{Path.GetRelativePath(Repository.Root, link.File)} links to {link.Value}, which the site lacks"));

    [Fact]
    public void Every_link_to_a_section_leads_to_one() =>
        Assert.All(
            Documents.SelectMany(f => SectionLink().Matches(File.ReadAllText(f))
                .Select(m => (File: f, Page: m.Groups["page"].Value, Section: m.Groups["section"].Value))),
            link => Assert.Contains(link.Section, SectionsOf(
                link.Page.Length == 0 ? link.File : Path.Combine(Path.GetDirectoryName(link.File)!, link.Page))));

    // Suites and classes of tests that the page on guarantees names as evidence.
    [Fact]
    public void Every_guarantee_names_tests_that_exist()
    {
        HashSet<string> tests =
        [
            .. Repository.Sources().Select(file => Path.GetFileName(file).Split('.')[0]),
            .. Directory.EnumerateFiles(
                    Path.Combine(Repository.Root, "tests", "interop"), "*.py", SearchOption.AllDirectories)
                .Select(file => Path.GetFileName(file).Split('.')[0]),
        ];
        string[] evidence =
        [
            .. File.ReadLines(Path.Combine(Repository.Root, "docs", "start", "guarantees.md"))
                .Where(line => line.StartsWith('|'))
                .SelectMany(row => Code().Matches(row.Split('|')[2]))
                .Select(name => name.Value.Trim('`').Split('.')[0]),
        ];

        Assert.NotEmpty(evidence);
        Assert.All(evidence, name => Assert.Contains(name, tests));
    }

    // A wrong indentation keeps the whole site from being built.
    [Fact]
    public void Each_page_stands_below_its_name_in_the_contents_of_the_site()
    {
        string[] lines = File.ReadAllLines(Path.Combine(Repository.Root, "docs", "site", "docs", "toc.yml"));
        IEnumerable<(string Name, string Page)> pages = lines.Zip(lines.Skip(1))
            .Where(pair => pair.Second.TrimStart().StartsWith("href:", StringComparison.Ordinal));

        Assert.All(pages, pair => Assert.Equal(
            pair.Name.IndexOf("- name:", StringComparison.Ordinal) + 2,
            pair.Page.IndexOf("href:", StringComparison.Ordinal)));
    }

    // Each section is tried with things that exist: whoever follows it must find all the code that names them.
    [Theory]
    [InlineData("An operation", "CheckNotExists", "GetAllChildrenNumber")]
    [InlineData("A setting", "MaxConnectsPerSecond", "MaxSessionWatches")]
    [InlineData("A four-letter word", "wchs", "WatchedPaths")]
    [InlineData("An admin command", "voting_view", "close_session")]
    [InlineData("A metric", "coord_has_leader", "bytes_received_count", "coord_log_bytes", "coord_backup_zxid")]
    [InlineData("A recipe", "CoordPartitioner")]
    [InlineData("An authentication scheme", "x509")]
    [InlineData("A field of the snapshot", "RemovedMembers", "ResultsRecord")]
    [InlineData("The election time-out", "ElectionTimeoutMs", "ElectionTicks")]
    [InlineData("A Raft message", "TimeoutNow")]
    [InlineData("What the host learns about a request", "IRequestWitness")]
    public void The_page_on_changes_names_every_file_that_a_change_touches(string section, params string[] examples)
    {
        string page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "inside", "changing.md"));
        string text = Assert.Single(
            page.Split("\n## "), one => one.StartsWith(section + "\n", StringComparison.Ordinal));
        string whole = ShortPath().Replace(text, "`src/Orleans.Coord.");
        string[] named = [.. NamedPath().Matches(whole).Select(match => match.Groups[1].Value)];
        Assert.All(named, path => Assert.True(Path.Exists(Path.Combine(Repository.Root, path)), path));
        Assert.Contains(named, path => path.StartsWith("tests/", StringComparison.Ordinal));
        foreach (string example in examples)
        {
            string[] touched = [.. Repository.Sources().Where(file => IsCode(file) && Mentions(file, example))];
            Assert.NotEmpty(touched);
            Assert.All(touched, file => Assert.Contains(
                named, path => file == path || file.StartsWith(path + '/', StringComparison.Ordinal)));
        }
    }

    [Fact]
    public void The_walks_lead_through_methods_that_exist()
    {
        string page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "inside", "architecture.md"));
        int begin = page.IndexOf("## A write, from socket to reply", StringComparison.Ordinal);
        int end = page.IndexOf("## Order of one session", StringComparison.Ordinal);
        ILookup<string, string> sources = Repository.Sources()
            .Where(f => f.StartsWith("src", StringComparison.Ordinal))
            .ToLookup(
                f => Path.GetFileName(f).Split('.')[0], f => File.ReadAllText(Path.Combine(Repository.Root, f)));
        MatchCollection steps = NamedMethod().Matches(page[begin..end]);

        Assert.True(steps.Count > 15);
        Assert.All(steps, step => Assert.Contains(
            sources[step.Groups["type"].Value],
            text => text.Contains($" {step.Groups["method"].Value}(", StringComparison.Ordinal)));
    }

    [Fact]
    public void The_front_page_is_read_in_five_minutes() =>
        Assert.InRange(new FileInfo(Path.Combine(Repository.Root, "README.md")).Length, 1, 10_000);

    // Whoever has only PostgreSQL need not learn Orleans' words, or ZooKeeper's numbers.
    [Fact]
    public void The_part_for_any_application_needs_no_silo_grain_or_zxid() =>
        Assert.All(
            Directory.GetFiles(Path.Combine(Repository.Root, "docs", "app")),
            page => Assert.DoesNotMatch(
                @"(?i)\b(silo|grain|zxid|replica)s?\b", Code().Replace(File.ReadAllText(page), "")));

    // The anchors that GitHub and the site make of headings.
    private static IEnumerable<string> SectionsOf(string page) => File
        .ReadLines(page)
        .Where(line => line.StartsWith('#'))
        .Select(line => string.Concat(line.TrimStart('#', ' ')
            .Where(c => char.IsLetterOrDigit(c) || c is ' ' or '-' or '_')
            .Select(c => c == ' ' ? '-' : char.ToLowerInvariant(c))));

    // What docs/site/build copies.
    private static bool IsOnSite(string file) =>
        Path.GetRelativePath(Repository.Root, file).Split(Path.DirectorySeparatorChar) switch
        {
            ["deploy", ..] or ["client-sdk", "README.md"] => true,
            ["docs" or "benchmarks", .., var name] => Path.GetExtension(name) is ".md" or ".svg" or ".png",
            [var name] => name is "CHANGELOG.md" or "CONTRIBUTING.md" or "SECURITY.md" or "LICENSE",
            _ => false,
        };

    private static bool IsCode(string file) =>
        file.Split('/')[0] is "src" or "silo-host" or "client-sdk";

    private static bool Mentions(string file, string word) => File
        .ReadLines(Path.Combine(Repository.Root, file))
        .Any(line => !line.TrimStart().StartsWith("//", StringComparison.Ordinal)
            && Regex.IsMatch(line, $@"\b{word}\b"));

    [GeneratedRegex(@"\]\((?!\w+:|#)([^)#\s]+)(?:#[^)\s]*)?\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"\]\((?<page>[\w./-]+\.md)?#(?<section>[^)\s]+)\)")]
    private static partial Regex SectionLink();

    [GeneratedRegex(@"`(?=[A-Z]\w+/)")]
    private static partial Regex ShortPath();

    [GeneratedRegex("`[^`\n]+`")]
    private static partial Regex Code();

    [GeneratedRegex(@"`(?<type>\w+Tests)\.(?<method>\w+)`")]
    private static partial Regex NamedTest();

    [GeneratedRegex(@"`(?<type>\w+)\.(?<method>\w+)`")]
    private static partial Regex NamedMethod();

    [GeneratedRegex(@"`((?:src|tests|silo-host|client-sdk|docs|samples|benchmarks|tools|deploy)/[\w./-]+)`")]
    private static partial Regex NamedPath();
}
