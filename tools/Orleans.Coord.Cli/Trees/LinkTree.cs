namespace Orleans.Coord.Cli;

/// <summary>The tree through a command's session, for what the commands share with the dashboard.</summary>
internal sealed class LinkTree(Link link, int maxZnodes, CancellationToken cancellation) : SessionTree(maxZnodes)
{
    public LinkTree(CommandContext context)
        : this(context.Link, int.MaxValue, context.Cancellation)
    {
    }

    public override async Task<(IReadOnlyList<string> Paths, bool IsCutShort)> FindEphemeralsAsync(
        string root, Func<string, bool>? skips = null) =>
        await EphemeralPaths.TryReadAsync(link.Settings, root, cancellation) is { } listed
            ? (Among(listed, root, skips), false)
            : await base.FindEphemeralsAsync(root, skips);

    protected override Task<T> AskAsync<T>(Func<CoordClient, CancellationToken, Task<T>> ask) =>
        link.AskAsync(ask, cancellation);
}
