using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>
/// docs/LIMITS.md says what the code says. It is made from the marks on <see cref="CoordLimits"/> and on the settings;
/// with COORD_UPDATE_LIMITS=1 it is written anew.
/// </summary>
public sealed partial class LimitsPageTests
{
    private const string Intro = """
        # Limits

        Everything has a limit. Names such as `Coord:MaxFrameBytes` are [settings](SETTINGS.md), which you can change.
        All other limits are fixed. The tables show them for a silo with 8 GiB of memory or more. With less, [some
        shrink](#silos-with-little-memory).

        This page is generated from the code (`LimitAttribute`). To update it, run
        `COORD_UPDATE_LIMITS=1 dotnet test tests/Orleans.Coord.SiloHost.Tests --filter LimitsPageTests`.

        """;

    private const string SmallIntro = """

        ## Silos with little memory

        If a silo has less than 6 GiB for its objects (`Coord:MemoryBytes`), its defaults shrink in proportion. It logs
        them at the start (event 424). A setting that you give keeps its value. A larger `MaxFrameBytes` raises the
        limits that such a request and its reply must pass. So raise it if you have imported very large znodes.

        `MaxTurnOutputBytes`, `MaxReportBytes` and `MaxResultBytes` shrink too. So do `MaxUnfinishedReplies`, down to 2,
        and `MaxUnsyncedBytes`, down to 32 MiB. A member enforces its limits on sessions and results for its own clients
        only, so give all members the same memory.

        In a container of 512 MiB, hundreds of clients can read the same megabyte, or write one, at the same moment.
        [SECURITY](SECURITY.md#many-ordinary-clients-at-once) says which crowds still lose connections.

        `tests/interop/memory.py` uses up these limits together, beside a nearly full tree. Its silos have the heaps of
        containers of 512 MiB and 2 GiB. This is a test, not a proof: the sum of all worst cases still exceeds the
        memory. The test does not cover TLS, Orleans clients or the kernel's buffers. With a full heap in 2 GiB, another
        client waited for up to 440 ms.

        | In a container of | 512 MiB | 2 GiB | 8 GiB |
        |---|---:|---:|---:|

        """;

    private const string MemoryIntro = """

        ## Memory in all

        This bound does not hold for a hostile Orleans client. It can fill the heap up to `MaxCallHeapPercent`
        ([SECURITY](SECURITY.md#what-a-client-can-do)).
        Nor does it hold for a hostile leader, which can fill the log and the tree of every member.
        Whatever other clients and members do, a silo with default settings needs at most this much memory besides its
        tree. It needs all of it only if all limits are reached at the same time. The table is for the full
        limits. With TLS for clients, add 200 KiB for each of `MaxConnections`. While a snapshot is written, the
        silo also keeps the old data of the znodes that change meanwhile. Unfinished lists may keep an eighth of
        `MaxTreeBytes` (`DepartedPart`).

        The kernel's buffers come on top, and count towards a container's limit. Linux keeps up to 512 KiB of a
        session's requests. For later connections the silo allows less, down to 128 KiB from the 1,024th on. The first
        16 have no such limit, and neither have the other ports. Linux also keeps about 128 KiB of a session's unread
        replies. It takes more once the silo holds half of `MaxUnsentBytes`. Answers to four-letter words and on the
        admin port always have this limit.

        Only `net.ipv4.tcp_mem` limits the sum. Near that limit, Linux drops packets of all connections, and writes
        stall. So lower `MaxConnections` if you do not trust your clients. Raise `MaxUnsentBytes` if hundreds of clients
        read different large znodes at the same moment.

        | What | MiB |
        |---|---:|

        """;

    private static readonly Dictionary<LimitTopic, (string Title, string Text)> Topics = new()
    {
        [LimitTopic.Requests] = ("Requests and replies", "The size of one request and of one reply."),
        [LimitTopic.Writes] = (
            "What one write may do",
            "Every member applies every write, so all members enforce these limits in the same way. They apply once "
            + "all members know feature level 4."),
        [LimitTopic.State] = (
            "Tree and sessions", "All members enforce these limits too, from feature level 4 on."),
        [LimitTopic.Clients] = ("Clients", "Connections, sessions, watches and unread output."),
        [LimitTopic.Members] = ("Members", "Messages between members."),
        [LimitTopic.Disk] = ("Disk and memory", "Room for the log, the snapshots and the tree."),
    };

    private static string PageFile => Path.Combine(SettingsTests.Root(), "docs", "LIMITS.md");

    [Fact]
    public void The_page_says_what_the_code_says()
    {
        string page = MakePage();
        if (Environment.GetEnvironmentVariable("COORD_UPDATE_LIMITS") == "1")
        {
            File.WriteAllText(PageFile, page);
        }

        string hint = "Run it again with COORD_UPDATE_LIMITS=1 to write the page anew.\n\n";
        Assert.Equal(hint + page, hint + File.ReadAllText(PageFile));
    }

    [Fact]
    public void Every_fixed_limit_is_marked() =>
        Assert.DoesNotContain(FixedLimits(), field => field.GetCustomAttribute<LimitAttribute>() is null);

    [Fact]
    public void Every_topic_has_a_title() => Assert.Equal(Enum.GetValues<LimitTopic>(), Topics.Keys.Order());

    private static string MakePage()
    {
        ILookup<LimitTopic, string> rows = Rows().ToLookup(row => row.Topic, row => row.Text);
        var page = new StringBuilder(Intro.ReplaceLineEndings("\n"));
        foreach ((LimitTopic topic, (string title, string text)) in Topics)
        {
            page.Append('\n').Append("## ").Append(title).Append("\n\n").Append(text).Append("\n\n");
            page.Append("| Limit | Default | What | Beyond it |\n|---|---:|---|---|\n");
            foreach (string row in rows[topic])
            {
                page.Append(row).Append('\n');
            }
        }

        AppendSmall(page);
        AppendMemory(page, new CoordSettings());
        return page.ToString();
    }

    private static void AppendSmall(StringBuilder page)
    {
        CoordSettings[] silos = [.. ((int[])[512, 2048, 8192]).Select(size => MemoryDefaultsTests.With(size * 3 / 4))];
        page.Append(SmallIntro.ReplaceLineEndings("\n"));
        Append(nameof(CoordSettings.MemoryBytes), static silo => silo.MemoryBytes);
        Append(nameof(CoordSettings.MaxTreeBytes), static silo => silo.UsableTreeBytes);
        foreach (Setting setting in MemoryDefaults.Settings)
        {
            Append(setting.Path, silo => Convert.ToInt64(setting.In(silo), CultureInfo.InvariantCulture));
        }

        void Append(string name, Func<CoordSettings, long> valueOf)
        {
            (int bits, string unit) = name.EndsWith("Bytes", StringComparison.Ordinal) ? (20, " MiB") : (0, "");
            page.Append("| `").Append(name).Append("` |");
            foreach (CoordSettings silo in silos)
            {
                page.Append(CultureInfo.InvariantCulture, $" {valueOf(silo) >> bits:N0}{unit} |");
            }

            page.Append('\n');
        }
    }

    private static void AppendMemory(StringBuilder page, CoordSettings settings)
    {
        (string What, long Bytes)[] parts =
        [
            ("the program on the Orleans host", 128L << 20),
            ("output that clients have not read: `MaxUnsentBytes`", settings.MaxUnsentBytes),
            ("the same for sessions over Orleans", settings.MaxUnsentBytes),
            ("their unanswered requests", settings.MaxUnsentBytes / 2),
            ("grain calls in progress", settings.MaxUnsentBytes),
            ("answers to grain calls that clients have not read", settings.MaxUnsentBytes),
            ("requests: 5 times `MaxLargeRequestsBytes`", settings.MaxLargeRequestsBytes * 5),
            ("replies that take several turns", (long)CoordLimits.MaxUnfinishedReplies * settings.MaxReplyBytes),
            ("watches: `MaxWatchBytes`", settings.MaxWatchBytes),
            ("results of numbered writes: 4 times `MaxResultBytes`", 4 * CoordLimits.MaxResultBytes),
            ("`MaxConnections`, 8 KiB each", settings.MaxConnections * (8L << 10)),
            ("their requests that were read while others wait, 96 KiB each", settings.MaxConnections * (96L << 10)),
            (
                "their identities: `MaxIdentitiesBytes` each",
                (long)settings.MaxConnections * CoordLimits.MaxIdentitiesBytes),
            ("`MaxSessions`, 3 KiB each", settings.MaxSessions * (3L << 10)),
            ("three kinds of grains: `MaxGrains`, 4 KiB each", 3 * CoordLimits.MaxGrains * (4L << 10)),
            (
                "what sessions and streams keep of a call: `MaxCallContextBytes` each",
                2L * CoordLimits.MaxGrains * CoordLimits.MaxCallContextBytes),
            ("two lists for operators: 12 times `MaxReportBytes` each", 2 * 12L * CoordLimits.MaxReportBytes),
            ("messages from members that wait: `MaxQueuedPeerBytes`", CoordLimits.MaxQueuedPeerBytes),
            ("`SureQueuedPeerBytes` of each possible sender", 256L * CoordLimits.SureQueuedPeerBytes),
            ("incomplete messages: 4 times `MaxPeerMessageBytes`", 4L * CoordLimits.MaxPeerMessageBytes),
            (
                "incomplete frames of `MaxGuests` and 8 members: `MaxLinkFrameBytes` each",
                (CoordLimits.MaxGuests + 8L) * CoordLimits.MaxLinkFrameBytes),
            (
                "messages to 8 members: `MaxPieceQueueBytes`, and the larger of the two other queues",
                8L * (CoordLimits.MaxPieceQueueBytes + CoordLimits.MaxGrainQueueBytes)),
            ("large writes that wait at the leader: `MaxWaitingWriteBytes`", CoordLimits.MaxWaitingWriteBytes),
            (
                "entries that wait for the disk (`MaxUnsyncedBytes`), or to be applied",
                CoordLimits.MaxUnsyncedBytes + new Consensus.RaftOptions().MaxUnappliedBytes),
            ("one write and one reply in progress", CoordLimits.MaxWriteBytes + settings.MaxReplyBytes),
        ];
        long sum = parts.Sum(part => part.Bytes);
        page.Append(MemoryIntro.ReplaceLineEndings("\n"));
        parts =
        [
            .. parts,
            ("garbage that .NET has not collected yet: half of all this", sum / 2),
            ("**all together**", sum + (sum / 2)),
        ];
        foreach ((string what, long bytes) in parts)
        {
            page.Append(CultureInfo.InvariantCulture, $"| {what} | {bytes >> 20:N0} |\n");
        }
    }

    private static IEnumerable<(LimitTopic Topic, string Text)> Rows()
    {
        foreach (FieldInfo field in FixedLimits())
        {
            if (field.GetCustomAttribute<LimitAttribute>() is { } limit)
            {
                yield return Row(limit, field.Name, field.GetRawConstantValue(), SummaryOf(field));
            }
        }

        var defaults = new CoordSettings();
        foreach (Setting setting in Setting.All)
        {
            if (setting.Property.GetCustomAttribute<LimitAttribute>() is { } limit)
            {
                yield return Row(limit, "Coord:" + setting.Path, setting.In(defaults), setting.Declared.Meaning + ".");
            }
        }
    }

    private static IEnumerable<FieldInfo> FixedLimits() => typeof(CoordLimits)
        .GetFields(BindingFlags.Public | BindingFlags.Static).Where(field => !field.IsDefined(typeof(ObsoleteAttribute)))
        .OrderBy(field => field.Name, StringComparer.Ordinal);

    private static (LimitTopic, string) Row(LimitAttribute limit, string name, object? value, string summary)
    {
        string number = string.Format(CultureInfo.InvariantCulture, "{0:N0}", value);
        string unit = limit.Unit.Length == 0 ? "" : " " + limit.Unit;
        return (limit.Topic, $"| `{name}` | {number}{unit} | {summary} | {limit.Beyond}. |");
    }

    private static string SummaryOf(FieldInfo field)
    {
        string id = $"F:{typeof(CoordLimits).FullName}.{field.Name}";
        string file = Path.ChangeExtension(typeof(CoordLimits).Assembly.Location, ".xml");
        XElement? summary = XDocument.Load(file).Descendants("member")
            .FirstOrDefault(m => (string?)m.Attribute("name") == id)?.Element("summary");
        Assert.True(summary is not null, $"{id} has no summary in {file}");
        return Space().Replace(string.Concat(summary.Nodes().Select(Words)), " ").Trim();
    }

    private static string Words(XNode node) => node switch
    {
        XText text => text.Value,
        XElement { Name.LocalName: "see" } see => $"`{((string?)see.Attribute("cref"))?.Split('.')[^1]}`",
        XElement code => $"`{code.Value}`",
        _ => "",
    };

    [GeneratedRegex(@"\s+")]
    private static partial Regex Space();
}
