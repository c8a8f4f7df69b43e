using Orleans.Coord.Tree;

namespace Orleans.Coord.Cli;

/// <summary>The state of one member, as it reports it.</summary>
/// <param name="Member">The member, as the configuration describes it.</param>
/// <param name="State">leader, follower, observer, or why it is none of these.</param>
/// <param name="Zxid">Its newest zxid; null if it does not report one.</param>
internal sealed record MemberState(EnsembleMember Member, string State, long? Zxid)
{
    /// <summary>The state of a participant that follows the log, but does not vote yet.</summary>
    public const string CatchingUp = "catching up";

    /// <summary>participant or observer.</summary>
    public string Kind => Member.IsObserver ? "observer" : "participant";

    /// <summary>Whether it serves clients in its configured role.</summary>
    public bool Serves => State is "leader" or "follower" or "observer";

    /// <summary>What a new member needs before it serves in its configured role.</summary>
    public string Advice => State == CatchingUp
        ? "Check the disks and links of all new voters, or write less for a moment. They vote once each of them is "
            + "less than Coord:ElectionTimeoutMs behind the leader."
        : "It joins by itself once its silo runs with --join, or with Coord:Join=true and this id, and can reach the "
            + "others.";
}

/// <summary>Reads an ensemble's members and their states.</summary>
internal static class Ensemble
{
    /// <summary>The newest committed configuration.</summary>
    /// <exception cref="CliException">There is none.</exception>
    public static async Task<EnsembleConfig> ReadAsync(CommandContext context)
    {
        ReadOnlyMemory<byte> text = await context.AskAsync(
            static (client, limit) => client.ReadConfigurationAsync(limit));
        return !EnsembleConfig.TryRead(text.Span, default, out EnsembleConfig? config)
            ? throw new CliException("The servers have a configuration that this program cannot read.")
            : config.IsEmpty
            ? throw new CliException(
                $"This server runs alone, or its group has no list of members yet. {MembershipChange.HowToGrow}")
            : config;
    }

    /// <summary>The member with this id.</summary>
    /// <exception cref="CliException">There is none.</exception>
    public static EnsembleMember Find(EnsembleConfig config, int id) =>
        config.Members.FirstOrDefault(member => member.Id == id) ?? throw new CliException(
            $"There is no member {id}. The members are {string.Join(", ", config.Members.Select(m => m.Id))}.");

    /// <summary>Asks all members for their state, in parallel.</summary>
    public static Task<MemberState[]> AskAsync(CommandContext context, EnsembleConfig config) =>
        Task.WhenAll(config.Members.Select(member => AskAsync(context, member)));

    /// <summary>Asks a member for its state.</summary>
    public static async Task<MemberState> AskAsync(CommandContext context, EnsembleMember member)
    {
        ConnectionSettings settings = context.Link.Settings;
        // If the configuration lacks the client address, the caller may have named a server on that machine.
        ServerAddress[] named = [.. settings.Servers.Where(server => server.Host == member.Host)];
        if ((AddressOf(member, settings.Tls is not null) ?? (named.Length == 1 ? named[0] : null)) is not { } address)
        {
            return new(member, "unknown: no address for clients", null);
        }

        ServerStatus status = await ServerStatus.ReadAsync(settings, address, context.Cancellation);
        string state = status.Problem is not null ? "unreachable"
            : status.IsSilent ? "unknown: allows no srvr"
            : status.Role switch
            {
                null => "not serving",
                "observer" when !member.IsObserver => MemberState.CatchingUp,
                { } role => role,
            };
        return new(member, state, status.Zxid);
    }

    /// <summary>Waits until a member is in the wanted state, or the time is over.</summary>
    /// <returns>The last state. The caller must check whether it is the wanted one.</returns>
    public static async Task<MemberState> AwaitAsync(
        CommandContext context, EnsembleMember member, TimeSpan patience, Func<MemberState, bool> isWanted)
    {
        using ProgressLine progress = context.Progress($"waiting for member {member.Id}, seconds");
        long start = Environment.TickCount64;
        while (true)
        {
            MemberState state = await AskAsync(context, member);
            TimeSpan waited = TimeSpan.FromMilliseconds(Environment.TickCount64 - start);
            if (isWanted(state) || waited >= patience)
            {
                return state;
            }

            progress.Show((long)waited.TotalSeconds);
            await Task.Delay(TimeSpan.FromMilliseconds(250), context.Cancellation);
        }
    }

    /// <summary>A member's address for clients; null if the configuration lacks it.</summary>
    public static ServerAddress? AddressOf(EnsembleMember member, bool withTls)
    {
        // If there are two addresses, the second one is for TLS.
        string[] all = member.Clients.Split(';', StringSplitOptions.RemoveEmptyEntries);
        string text = all.Length == 0 ? "" : withTls ? all[^1] : all[0];
        // A member that listens on all addresses is reached at the host name that the other members use.
        return HostPort.TryParse(text, out string host, out int? port) && port is { } given
            ? new(host is "0.0.0.0" or "::" ? member.Host : host, given)
            : null;
    }
}
