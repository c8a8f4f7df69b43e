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
    private const int Batch = 256;

    private enum Outcome
    {
        Created,
        Overwritten,
        Skipped,
        Refused,
    }

    /// <summary>The number of znodes that were created.</summary>
    public int Created { get; private set; }

    /// <summary>The number of existing znodes whose data was overwritten.</summary>
    public int Overwritten { get; private set; }

    /// <summary>The number of existing znodes that were left unchanged.</summary>
    public int Skipped { get; private set; }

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
    /// <param name="progress">Shows the progress.</param>
    /// <exception cref="CliException">A znode already exists and must not, the server refuses one, or a list has a
    /// hidden hash.</exception>
    public async Task WriteAsync(IReadOnlyList<DumpedZnode> znodes, ProgressLine progress)
    {
        if (znodes.FirstOrDefault(static znode => TreeExport.IsHidden(znode.Acl)) is { } hidden)
        {
            throw new CliException(
                $"The server has hidden a password hash in the list for {Znodes.Under(root, hidden.Below)}, so its "
                + "owner would lose access. Nothing was written. Read the znodes again with credentials that have the "
                + "permission `admin`, or use `coord load --no-acl`.",
                ExitCode.Denied);
        }

        if (root != "/")
        {
            await link.AskAsync(async (client, limit) =>
            {
                await client.EnsurePathAsync(Znodes.Parent(root), cancellationToken: limit);
                return true;
            }, cancellation);
        }

        progress.Total = znodes.Count;
        // The root alone first. If it must not exist but does, nothing has been written yet.
        int done = 0;
        while (done < znodes.Count)
        {
            int count = done == 0 ? 1 : Math.Min(Batch, znodes.Count - done);
            // Requests of one session are served in order, so there is no need to wait for parents.
            Written[] written = await Task.WhenAll(znodes.Skip(done).Take(count).Select(WriteOneAsync));
            // Answers arrive on many threads, but only this one updates the counters.
            Created += written.Count(static one => one.How == Outcome.Created);
            Overwritten += written.Count(static one => one.How == Outcome.Overwritten);
            Skipped += written.Count(static one => one.How == Outcome.Skipped);
            ThrowIfRefused(written);
            done += count;
            progress.Show(done);
        }
    }

    private void ThrowIfRefused(Written[] written)
    {
        int refused = Array.FindIndex(written, static one => one.How == Outcome.Refused);
        if (refused < 0)
        {
            return;
        }

        (string path, _, CoordErrorCode code) = written[refused];
        throw new CliException(
            code == CoordErrorCode.NodeExists
                ? $"The znode {path} already exists. Stopped with {Summary}. Use --overwrite to replace its data, "
                    + "or --skip to leave it as it is."
                : $"Stopped at {path} with {Summary}: {Failures.Explain(code, path)}",
            Failures.CodeOf(code));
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
        if (existing != Existing.Overwrite || znode.IsMereFolder)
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

    /// <summary>The result for one znode. The code says why it was refused.</summary>
    private readonly record struct Written(string Path, Outcome How, CoordErrorCode Code = CoordErrorCode.Ok);
}
