namespace Orleans.Coord.Client.Hosting;

/// <summary>A singleton, or one key of a singleton, as it was when it was read.</summary>
public sealed class CoordSingletonStatus
{
    private const int MaxNamed = 10;

    private readonly ZnodeData? _holder;

    /// <param name="name">The singleton's name.</param>
    /// <param name="key">The key; null for none.</param>
    /// <param name="record">Its stored status.</param>
    /// <param name="hosts">How many processes have it.</param>
    /// <param name="holder">The znode that holds its lock; null if none does.</param>
    internal CoordSingletonStatus(string name, string? key, SingletonRecord record, int hosts, ZnodeData? holder) =>
        (Name, Key, Record, Hosts, _holder) = (name, key, record, hosts, holder);

    /// <summary>The name that it was added with, or the name in a grain's <c>[GrainType]</c>.</summary>
    public string Name { get; }

    /// <summary>The key; null for a singleton that has none.</summary>
    public string? Key { get; }

    /// <summary>How many processes have it, without those on standby. Without any it does not run.</summary>
    public int Hosts { get; }

    /// <summary>The process that holds its lock, such as <c>Shop on web-1, pid 4711</c>; null if none does.</summary>
    public string? Runner => _holder?.GetText();

    /// <summary>When that process got the lock; null if none holds it.</summary>
    public DateTimeOffset? RunningSince =>
        _holder is null ? null : DateTimeOffset.FromUnixTimeMilliseconds(_holder.Stat.Mtime);

    /// <summary>The fencing token of that run; null if no process holds the lock.</summary>
    public long? FencingToken => _holder?.Stat.Czxid;

    /// <summary>Whether it is paused.</summary>
    public bool IsPaused => Record.Paused is not null;

    /// <summary>Who has paused it; null if it is not paused.</summary>
    public string? PausedBy => Record.Paused?.By;

    /// <summary>When it was paused; null if it is not.</summary>
    public DateTimeOffset? PausedAt => Record.Paused?.At;

    /// <summary>Whether it has thrown, and no later run has returned or has lasted for at least 10 s.</summary>
    public bool IsFailing => Record.IsFailing;

    /// <summary>
    /// Its last exception and the inner ones, in at most 500 characters; null if it has had none. While it keeps
    /// failing, this is renewed once a minute.
    /// </summary>
    public string? LastError => Record.Error?.Text;

    /// <summary>When that exception was thrown.</summary>
    public DateTimeOffset? LastErrorAt => Record.Error?.At;

    /// <summary>The process in which it was thrown.</summary>
    public string? LastErrorRunner => Record.Error?.Process;

    internal SingletonRecord Record { get; }

    internal string Title => TitleOf(Name, Key);

    /// <summary>What is wrong with it, in a sentence; null if nothing is. One that moves has no problem.</summary>
    internal string? Problem =>
        IsPaused ? null
        : Hosts == 0 && Runner is null ? $"The singleton {Title} does not run: no host has it."
        : IsFailing ? $"The singleton {Title} fails: {LastError?.TrimEnd('.')}."
        : null;

    /// <summary>A singleton, or one of its keys, in messages.</summary>
    internal static string TitleOf(string name, string? key) => key is null ? name : $"{name}/{key}";

    /// <summary>What is wrong with the keys of a class, without a sentence for each; null if nothing is.</summary>
    internal static string? ProblemOf(IEnumerable<CoordSingletonStatus> keys)
    {
        CoordSingletonStatus[] troubled =
        [
            .. keys.Where(static key => key.Problem is not null).OrderBy(static key => key.Key, StringComparer.Ordinal),
        ];
        string[] names = Array.ConvertAll(troubled, static key => key.Key ?? SingletonPaths.OnlyKey);
        return troubled.Length <= 1
            ? troubled.FirstOrDefault()?.Problem
            : $"{troubled[0].Problem} {names.Length} of its keys are in trouble: {WorkKeys.Listed(names, MaxNamed)}.";
    }
}
