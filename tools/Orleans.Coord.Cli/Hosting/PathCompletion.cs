using System.CommandLine.Completions;

namespace Orleans.Coord.Cli;

/// <summary>Completes a path with names from the servers. Suggests nothing if they do not answer at once.</summary>
internal static class PathCompletion
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1.5);

    /// <summary>The shell's session and folder; null in a process that completes one word for another shell.</summary>
    public static (Link Link, Func<string> Folder)? Shell { get; set; }

    /// <summary>The paths that the word to complete could become.</summary>
    public static IEnumerable<CompletionItem> Complete(CompletionContext context)
    {
        string word = context.WordToComplete ?? "";
        if (word.StartsWith('-') || (Shell is null && !word.StartsWith('/') && word.Length > 0))
        {
            return [];
        }

        try
        {
            return ListAsync(context, word).GetAwaiter().GetResult().Select(static path => new CompletionItem(path));
        }
        catch (Exception e) when (Failures.Explain(e) is not null || e is OperationCanceledException)
        {
            return [];
        }
    }

    // Any client can choose a name, and a shell inserts it without quotes. It would run `a;reboot`.
    private static bool IsHarmless(char letter) => char.IsLetterOrDigit(letter) || "._-+=:,@%".Contains(letter);

    private static async Task<List<string>> ListAsync(CompletionContext context, string word)
    {
        int slash = word.LastIndexOf('/');
        (string typed, string prefix) = (word[..(slash + 1)], word[(slash + 1)..]);
        using var limit = new CancellationTokenSource(_patience);
        await using Link? own = Shell is not null ? null : new Link(await NamespaceOption.ApplyAsync(
            context.ParseResult, ConnectionSettings.From(context.ParseResult, Environment.GetEnvironmentVariable),
            limit.Token));
        string parent = Znodes.Resolve(Shell?.Folder() ?? "/", typed.Length == 0 ? "." : typed);
        ZnodeChildren? children = await (Shell?.Link ?? own!).AskAsync(
            (client, cancellation) => client.TryGetChildrenAsync(parent, cancellation), limit.Token);
        string start = typed.Length == 0 && Shell is null ? "/" : typed;
        return
        [
            .. (children?.Names ?? [])
                .Where(name => name.StartsWith(prefix, StringComparison.Ordinal) && name.All(IsHarmless))
                .Order(StringComparer.Ordinal)
                .Select(name => start + name),
        ];
    }
}
