using System.Text;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Gateway;

/// <summary>
/// A report for operators: one row of <see cref="AllReports"/>. It has two printers, because a four-letter word and a
/// command of the admin server show the same in two forms.
/// </summary>
/// <param name="Name">The admin server's name for it.</param>
/// <param name="ShortNames">Its short names there.</param>
internal sealed record Report(string Name, params string[] ShortNames)
{
    /// <summary>All its names on the admin server.</summary>
    public IReadOnlyList<string> Names { get; } = [Name, .. ShortNames];

    /// <summary>The four-letter word: the name with four letters, if there is a text. Null for none.</summary>
    public string? Word => Text is null ? null : Names.First(static name => name.Length == 4);

    /// <summary>What a silo needs to answer it.</summary>
    public ReportNeeds Needs { get; init; }

    /// <summary>The costly parts that it asks the replica for.</summary>
    public ReportParts Parts { get; init; }

    /// <summary>Whether it lists the connections.</summary>
    public bool ListsConnections { get; init; }

    /// <summary>Whether it lists connections, sessions or watches, of which there may be many.</summary>
    public bool IsLong => ListsConnections || (Parts & (ReportParts.Sessions | ReportParts.Watches)) != 0;

    /// <summary>Whether it is the silo's health. Like a probe, its word is answered without being allowed.</summary>
    public bool IsHealth { get; init; }

    /// <summary>Whether it needs all figures, which take a millisecond or more to print.</summary>
    public bool HasAllFigures => IsHealth || Parts.HasFlag(ReportParts.Quotas);

    /// <summary>Makes a change before the report is printed. Null if it changes nothing.</summary>
    public Action<ReportSource>? Change { get; init; }

    /// <summary>Prints it as the answer to a four-letter word, exactly as ZooKeeper does.</summary>
    public Action<StringBuilder, ReportSource>? Text { get; init; }

    /// <summary>The word's answer while the replica does not serve.</summary>
    public string NotServing { get; init; } = "This ZooKeeper instance is not currently serving requests\n";

    /// <summary>Why the admin server has no answer; null if it has one.</summary>
    public string? Refusal { get; init; }

    /// <summary>Prints it as the admin server's entries.</summary>
    public Action<JsonObject, ReportSource> Json { get; init; } = static (_, _) => { };
}

/// <summary>What a silo needs to answer a report.</summary>
internal enum ReportNeeds
{
    /// <summary>A replica that serves clients.</summary>
    Service,

    /// <summary>A replica, even if it does not serve: then operators need the report most.</summary>
    Replica,

    /// <summary>Only this process.</summary>
    Nothing,
}
