using System.CommandLine;
using System.Globalization;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Cli;

/// <summary>Reads the grid's znodes, and takes an operator's requests to the planner.</summary>
internal static class GridLink
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);

    /// <summary>The option that says how long to wait until a change has taken effect.</summary>
    public static readonly Option<string?> Wait = new("--wait")
    {
        Description = "How long to wait until it is done (default 10m); the silos go on after that",
        HelpName = "TIME",
    };

    /// <summary>The option with a new namespace's port: a number, or <c>none</c>.</summary>
    public static Option<int?> PortOption(string description) => new("--port")
    {
        Description = description,
        HelpName = "PORT",
        CustomParser = static typed =>
        {
            string text = typed.Tokens[0].Value;
            if (text.Equals("none", StringComparison.OrdinalIgnoreCase))
            {
                return Space.NoPort;
            }

            if (!int.TryParse(text, CultureInfo.InvariantCulture, out int port) || port == Space.NoPort)
            {
                typed.AddError($"--port {text} is not valid. Write a number from 1 to {ushort.MaxValue}, or none.");
            }

            return port;
        },
    };

    /// <summary>The catalog, and the silos' reports.</summary>
    public static async Task<(Catalog Catalog, GridStatus Status)> ReadAsync(CommandContext context)
    {
        RequireNoRoot(context);
        return (
            await ReadAsync<Catalog>(context, GridZnodes.Catalog) ?? Catalog.Empty,
            await ReadAsync<GridStatus>(context, GridZnodes.Status) ?? new GridStatus([]));
    }

    /// <summary>The same for display: reports that are old are marked.</summary>
    public static async Task<(Catalog Catalog, GridStatus Status)> ReadJudgedAsync(CommandContext context)
    {
        (Catalog catalog, GridStatus status) = await ReadAsync(context);
        bool isOld = catalog.Namespaces.Length > 0 && await AreReportsOldAsync(context.Link, context.Cancellation);
        return (catalog, status with { IsOld = isOld });
    }

    /// <summary>Asks the session's server whether the planner still renews the reports.</summary>
    public static async Task<bool> AreReportsOldAsync(Link link, CancellationToken cancellation)
    {
        CoordClient client = await link.OpenAsync(cancellation);
        if (client.IsReadOnly || client.Session.Server is not { } server)
        {
            return true;
        }

        string? health = await FourLetterWords.TryAskAsync(
            link.Settings, new ServerAddress(server.Host, server.Port), HealthReport.Word, cancellation);
        return HealthReport.TryParse(health) is { HasOldReports: true };
    }

    /// <summary>The JSON of both znodes, from one server's copy; null for one that is missing.</summary>
    public static async Task<(byte[]? Catalog, byte[]? Status)> ReadZnodesAsync(
        Link link, CancellationToken cancellation)
    {
        async Task<byte[]?> GetAsync(string path) =>
            (await link.AskAsync((client, limit) => client.TryGetAsync(path, limit), cancellation))?.Data.ToArray();

        return (await GetAsync(GridZnodes.Catalog), await GetAsync(GridZnodes.Status));
    }

    /// <summary>Has the planner change the catalog.</summary>
    /// <exception cref="CliException">It refuses, or none answers.</exception>
    public static async Task SubmitAsync(CommandContext context, GridRequest request)
    {
        RequireNoRoot(context);
        CoordClient client = await context.Link.OpenAsync(context.Cancellation);
        // The planner may have to wait for a silo that has just died, and so may another operator's request.
        TimeSpan patience = context.Link.Settings.Timeout * 3;
        byte[] json = GridZnodes.Write(request);
        try
        {
            if (await PlannerRequests.RepeatAsync(SubmitOnceAsync, patience, TimeProvider.System, context.Cancellation)
                is { } refusal)
            {
                throw new CliException(refusal.Text);
            }
        }
        catch (OperationCanceledException) when (!context.Cancellation.IsCancellationRequested)
        {
            throw new CliException(
                $"The silos did not answer within {Units.Duration(patience)}. Namespaces need silos with the Orleans "
                + "host and disks, a quorum, and room in the default tree. `coord namespace list` shows whether the "
                + "change was made.",
                ExitCode.Unreachable);
        }

        async Task<PlannerRefusal?> SubmitOnceAsync()
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.Cancellation);
            limit.CancelAfter(patience);
            return await PlannerRequests.SubmitAsync(client, json, limit.Token);
        }
    }

    /// <summary>Asks the operator before a new namespace gets the port of a deleted one.</summary>
    /// <exception cref="CliException">The answer is no, or nobody can answer.</exception>
    public static async Task<GridRequest> ConfirmPortAsync(CommandContext context, GridRequest request, bool isYes)
    {
        if (request.Port is null || isYes)
        {
            return request with { IsConfirmed = isYes };
        }

        (Catalog catalog, GridStatus status) = await ReadAsync(context);
        if ((request.Action != GridAction.Port && catalog.Named(request.Name).Length > 0)
            || CatalogEditor.WarnOfPort(catalog, status, request) is not { } why)
        {
            return request;
        }

        context.Confirm($"{why} Use the port all the same?");
        return request with { IsConfirmed = true };
    }

    /// <summary>Waits until nothing is pending any more.</summary>
    /// <param name="context">The command.</param>
    /// <param name="wait">The value of <see cref="Wait"/>.</param>
    /// <param name="pending">What has not happened yet, in words; null once all has.</param>
    /// <exception cref="CliException">The time is over.</exception>
    public static async Task<(Catalog Catalog, GridStatus Status)> AwaitAsync(
        CommandContext context, TimeSpan wait, Func<Catalog, GridStatus, string?> pending)
    {
        long start = Environment.TickCount64;
        for (string? told = null; ; await Task.Delay(2 * _pause, context.Cancellation))
        {
            (Catalog catalog, GridStatus status) = await ReadAsync(context);
            if (pending(catalog, status) is not { } what)
            {
                return (catalog, status);
            }

            long waitedMs = Environment.TickCount64 - start;
            if (waitedMs > wait.TotalMilliseconds)
            {
                throw new CliException(
                    $"After {Units.Duration(wait)}, {what}. The silos go on. `coord namespace show NAME` shows each "
                    + "member.");
            }

            if (what != told && waitedMs > 3000)
            {
                context.Note(told = what);
            }
        }
    }

    /// <summary>The value of <see cref="Wait"/>; its default in a command without it.</summary>
    public static TimeSpan WaitOf(CommandContext context) =>
        GlobalOptions.ParseTime(context.Get(Wait) ?? "10m", "--wait");

    private static void RequireNoRoot(CommandContext context)
    {
        if (context.Link.Settings.Root.Length > 0)
        {
            throw CliException.Usage($"Namespaces belong to the whole cluster. Remove {context.Link.Settings.Root} "
                + "from the servers.");
        }
    }

    private static async Task<T?> ReadAsync<T>(CommandContext context, string path)
        where T : class
    {
        ZnodeData? znode = await context.AskAsync((client, limit) =>
            client.TryGetAsync(path, client.IsReadOnly ? ReadMode.Local : ReadMode.Linearizable, limit));
        try
        {
            return znode is null ? null : GridZnodes.Read<T>(znode.Data.Span);
        }
        catch (GridRefusedException e)
        {
            throw new CliException($"{e.Message} It is in {path}.");
        }
    }
}
