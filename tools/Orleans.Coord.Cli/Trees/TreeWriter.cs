namespace Orleans.Coord.Cli;

/// <summary>What to do with a znode that already exists.</summary>
internal enum Existing
{
    /// <summary>Stop.</summary>
    Refuse,

    /// <summary>Write its data.</summary>
    Overwrite,

    /// <summary>Leave it as it is.</summary>
    Skip,
}

/// <summary>Writes a subtree, many znodes at a time, but not in one step.</summary>
internal sealed class TreeWriter(Link link, string root, Existing existing, CancellationToken cancellation)
{
    private int _unanswered;

    private enum Outcome
    {
        Created,
        Overwritten,
        Skipped,
        Refused,
    }

    /// <summary>The counters to raise once the znodes are written.</summary>
    public List<SequenceCounter> Counters { get; init; } = [];

    /// <summary>The number of znodes that were created.</summary>
    public int Created { get; private set; }

    /// <summary>The number of existing znodes whose data was overwritten.</summary>
    public int Overwritten { get; private set; }

    /// <summary>The number of existing znodes that were left unchanged.</summary>
    public int Skipped { get; private set; }

    /// <summary>The subtrees of <see cref="ClusterData"/> that exist, and were not overwritten.</summary>
    public List<string> Spared { get; } = [];

    /// <summary>What was done, in words.</summary>
    public string Summary
    {
        get
        {
            string summary = Units.Count(Created, "znode") + " created";
            summary += Overwritten > 0 ? $", {Overwritten:N0} overwritten" : "";
            return summary + (Skipped > 0 ? $", {Skipped:N0} left as they were" : "");
        }
    }

    /// <summary>Writes them.</summary>
    /// <param name="znodes">Parents before children.</param>
    /// <param name="hidden">See <see cref="Spool.FirstHidden"/>.</param>
    /// <param name="progress">Shows the progress.</param>
    /// <exception cref="CliException">A znode already exists and must not, a list has a hidden hash, or the
    /// work stops half-way.</exception>
    public async Task WriteAsync(IEnumerable<DumpedZnode> znodes, string? hidden, ProgressLine progress)
    {
        progress.Show(0);
        if (hidden is not null)
        {
            throw new CliException(
                $"The server has hidden a password hash in the list for {Znodes.Under(root, hidden)}, so its "
                + "owner would lose access. Nothing was written. Read the znodes again with credentials that have the "
                + "permission `admin`, or use `coord load --no-acl`.",
                ExitCode.Denied);
        }

        SequenceCounter.Check(root, Counters);
        if (root != "/")
        {
            await link.AskAsync(
                (client, limit) => client.EnsurePathAsync(Znodes.Parent(root), cancellationToken: limit), cancellation);
        }

        try
        {
            // The root alone first. If it must not exist but does, nothing has been written yet.
            await WriteBatchAsync([.. znodes.Take(1)]);
            await foreach (List<DumpedZnode> batch in Batches.Of(
                znodes.Skip(1).ToAsyncEnumerable(), static znode => znode.Data.Length))
            {
                await WriteBatchAsync(batch);
                progress.Show(Created + Overwritten + Skipped);
            }

            foreach (SequenceCounter counter in Counters)
            {
                await counter.RaiseAsync(link, root, cancellation);
            }
        }
        catch (Exception e) when (Created + Overwritten + _unanswered > 0
            && Interruption.Explain(e) is var (cause, code))
        {
            string again = existing == Existing.Refuse ? " with --skip" : " again";
            throw new CliException(
                $"{cause} Stopped with {Summary}, and these stay in {root}."
                + (_unanswered > 0 ? $" Up to {_unanswered} more may have been written." : "")
                + $" To go on, run the same command{again}.",
                code);
        }
    }

    private async Task WriteBatchAsync(List<DumpedZnode> batch)
    {
        // Requests of one session are served in order, so there is no need to wait for parents.
        Task<Written>[] writes = [.. batch.Select(WriteOneAsync)];
        Task all = Task.WhenAll(writes);
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Written[] written =
            [.. writes.Where(static one => one.IsCompletedSuccessfully).Select(static one => one.Result)];
        // Answers arrive on many threads, but only this one updates the counters.
        Created += written.Count(static one => one.How == Outcome.Created);
        Overwritten += written.Count(static one => one.How == Outcome.Overwritten);
        Skipped += written.Count(static one => one.How == Outcome.Skipped);
        Spared.AddRange(written.Where(one => one.How == Outcome.Skipped && existing == Existing.Overwrite)
            .Select(static one => one.Path).Where(path => IsSpared(path) && !IsSpared(Znodes.Parent(path))));
        _unanswered = writes.Count(static one => !one.IsCompletedSuccessfully
            && one.Exception?.InnerException is not (CoordException and not OutcomeUnknownException));
        await all;
        if (Array.Find(written, static one => one.How == Outcome.Refused) is ({ } path, _, var code))
        {
            throw new CliException(
                code == CoordErrorCode.NodeExists
                    ? $"The znode {path} already exists. Use --overwrite to replace its data, or --skip to leave it as "
                        + "it is."
                    : Failures.Explain(code, path),
                Failures.CodeOf(code));
        }
    }

    private async Task<Written> WriteOneAsync(DumpedZnode znode)
    {
        string path = Znodes.Under(root, znode.Below);
        if (path == "/")
        {
            // The root always exists.
            return await KeepOrOverwriteAsync(path, znode);
        }

        CoordResult<CreatedZnode> made = await link.AskAsync(
            (client, limit) => client.TryCreateAsync(path, znode.Data, znode.Mode, znode.Acl, znode.TimeToLive, limit),
            cancellation);
        return made.Succeeded ? new Written(path, Outcome.Created)
            : made.Code == CoordErrorCode.NodeExists && existing != Existing.Refuse
                ? await KeepOrOverwriteAsync(path, znode)
                : new Written(path, Outcome.Refused, made.Code);
    }

    private async Task<Written> KeepOrOverwriteAsync(string path, DumpedZnode znode)
    {
        if (existing != Existing.Overwrite || znode.IsMereFolder || IsSpared(path))
        {
            return new Written(path, Outcome.Skipped);
        }

        await link.AskAsync(
            async (client, limit) =>
            {
                Stat stat = await client.SetAsync(path, znode.Data, CoordClient.AnyVersion, limit);
                return znode.Acl is { } acl ? await client.SetAclAsync(path, acl, cancellationToken: limit) : stat;
            },
            cancellation);
        return new Written(path, Outcome.Overwritten);
    }

    private bool IsSpared(string path) => ClusterData.IsSpared(link, root, path);

    /// <summary>The result for one znode. The code says why it was refused.</summary>
    private readonly record struct Written(string Path, Outcome How, CoordErrorCode Code = CoordErrorCode.Ok);
}
