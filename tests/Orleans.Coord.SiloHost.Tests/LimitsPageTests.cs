using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>
/// docs/reference/limits.md says what the code says. It is made from the marks on <see cref="CoordLimits"/> and on the
/// settings; with COORD_UPDATE_LIMITS=1 it is written anew.
/// </summary>
public sealed partial class LimitsPageTests
{
    private const string Intro = """
        # Limits

        Everything has a limit. Names such as `Coord:MaxFrameBytes` are [settings](settings.md), which you can change.
        All other limits are fixed. The tables show them for a silo with 8 GiB of memory or more. With less, [some
        shrink](#silos-with-little-memory). [Under load](../inside/performance.md#under-load), they work together.

        This page is generated from the code (`LimitAttribute`). To update it, run
        `COORD_UPDATE_LIMITS=1 dotnet test tests/Orleans.Coord.SiloHost.Tests --filter LimitsPageTests`.

        """;

    private static readonly string _namespaces = string.Create(CultureInfo.InvariantCulture, $"""

        ## Namespaces

        A cluster takes {CatalogEditor.MostNamespaces:N0} [namespaces](../service/namespaces.md) with \
        {CatalogEditor.MostMembers:N0} members in all, and a silo \
        {Replication.Grid.Placement.MostOnSilo} members. More are refused.
        Each member has a log of its own, and up to four threads while it is busy. Nothing of that size has been run.

        Tenants may come and go without end. This is what stays of deleted namespaces:

        | Where | What stays |
        |---|---|
        | threads, sessions, folders | nothing. A silo that was away deletes its folders when it returns |
        | the catalog | the newest {Deletions.KeptIds:N0} ids, about 17 kB, and each port that was used. While a silo \
        is away, up to {Deletions.MostIds:N0} ids; after that, delete its old folders yourself |
        | the heap | the log categories of the first {CatalogEditor.MostNamespaces:N0} names; later names stand in \
        front of the message. About 14 grain addresses for each tenant, until Orleans' cache has its \
        `GrainDirectoryOptions.CacheSize` |
        | backups | nothing after `KeepDays` |

        """).ReplaceLineEndings("\n").Replace("\\\n", "", StringComparison.Ordinal);

    private const string SmallIntro = """

        ## Silos with little memory

        If a silo has less than 6 GiB for its objects (`Coord:MemoryBytes`), its defaults shrink in proportion. It logs
        them at the start (event 424). A setting that you give keeps its value. A larger `MaxFrameBytes` raises the
        limits that such a request and its reply must pass. So raise it if you have imported very large znodes.

        `MaxReportBytes`, `MaxResultBytes`, `MaxUnsyncedBytes` and `MaxQueuedPeerBytes` shrink too. A member enforces
        its limits on sessions and results for its own clients only, so give all members the same memory.

        | In a container of | 512 MiB | 2 GiB | 8 GiB |
        |---|---:|---:|---:|

        """;

    private const string MemoryIntro = """

        ## Memory in all

        All budgets are parts of `MemoryBytes`. With the default settings they add up to less, from a container of
        512 MiB on. If yours do not, the silo warns at the start, with the sum (event 500). The rest is for the program
        and for garbage. A silo needs the whole sum only if all budgets are full at the same moment.
        `tests/interop/hostile/memory.py` tries that with the heap of a 512 MiB container.

        Not in the sum: about 200 KiB for each connection with TLS, the identities of a connection
        (`MaxIdentitiesBytes`), operators' lists (`MaxReportBytes`), children that unfinished lists keep
        (`DepartedPart`), and Orleans' grains and queues.

        The kernel's buffers come on top too, and count towards a container's limit. Linux keeps about 128 KiB of a
        session's unread replies, and up to 512 KiB of its requests: less for later connections, down to 128 KiB from
        the 1,024th on, and without a limit for the first 16. Only `net.ipv4.tcp_mem` limits the sum. Near that limit,
        Linux drops packets of all connections, and writes stall. So lower `MaxConnections` if you do not trust your
        clients.

        | MiB, in a container of | 512 MiB | 2 GiB | 8 GiB |
        |---|---:|---:|---:|

        """;

    private static readonly Dictionary<LimitTopic, (string Title, string Text)> Topics = new()
    {
        [LimitTopic.Requests] = ("Requests and replies", "The size of one request and of one reply."),
        [LimitTopic.Writes] = (
            "What one write may do",
            "Every member applies every write, so all members enforce these limits in the same way."),
        [LimitTopic.State] = ("Tree and sessions", "All members enforce these limits too."),
        [LimitTopic.Clients] = ("Clients", "Connections, sessions, watches and unread output."),
        [LimitTopic.Members] = ("Members", "Messages between members."),
        [LimitTopic.Disk] = ("Disk and memory", "Room for the log, the snapshots and the tree."),
    };

    private static string PageFile => Path.Combine(Checkout.Root, "docs", "reference", "limits.md");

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

        page.Append(_namespaces);
        CoordSettings[] silos = [.. ((long[])[512, 2048, 8192]).Select(static size => SettingsLoader.Bind(
            [KeyValuePair.Create("MemoryBytes", (string?)$"{(size * 3 / 4) << 20}")]))];
        AppendSmall(page, silos);
        AppendMemory(page, silos);
        return page.ToString();
    }

    private static void AppendSmall(StringBuilder page, CoordSettings[] silos)
    {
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

    private static void AppendMemory(StringBuilder page, CoordSettings[] silos)
    {
        (string What, long Bytes)[][] plans = [.. silos.Select(MemoryPlan.Parts)];
        page.Append(MemoryIntro.ReplaceLineEndings("\n"));
        for (int i = 0; i < plans[0].Length; i++)
        {
            Append(plans[0][i].What, plans.Select(plan => plan[i].Bytes));
        }

        Append("**all together**", plans.Select(static plan => plan.Sum(static part => part.Bytes)));
        Append("`MemoryBytes`", silos.Select(static silo => silo.MemoryBytes));

        void Append(string what, IEnumerable<long> bytes) => page.Append("| ").Append(what).Append(" | ")
            .AppendJoin(" | ", bytes.Select(static one => (one >> 20).ToString("N0", CultureInfo.InvariantCulture)))
            .Append(" |\n");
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
        .GetFields(BindingFlags.Public | BindingFlags.Static)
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
