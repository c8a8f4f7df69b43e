using System.CommandLine;
using System.Text.Json.Nodes;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Cli;

/// <summary><c>coord member</c>.</summary>
internal sealed class MemberCommand()
    : CliCommand("member", "Show and change the members of a running ensemble, and who leads")
{
    /// <inheritdoc/>
    public override IReadOnlyList<CliCommand> Parts { get; } =
    [
        new MemberListCommand(), new MemberAddCommand(), new MemberRemoveCommand(), new MemberReplaceCommand(),
        new MemberPromoteCommand(), new MemberTransferCommand(), new MemberDigestCommand(),
    ];

    /// <summary>The option that says how long to wait for a member.</summary>
    internal static readonly Option<string?> Wait = new("--wait")
    {
        Description = "How long to wait until the member serves (default 60s)", HelpName = "TIME",
    };

    /// <summary>Waits until a member serves, and prints its role.</summary>
    internal static async Task<int> AwaitAsync(CommandContext context, EnsembleMember member)
    {
        if (member.Clients.Length == 0)
        {
            context.Note($"member {member.Id} votes once it has caught up. It cannot be asked: it has no client port");
            return ExitCode.Ok;
        }

        TimeSpan wait = GlobalOptions.ParseTime(context.Get(Wait) ?? "60s", "--wait");
        MemberState state = await Ensemble.AwaitAsync(context, member, wait, static state => state.Serves);
        Tell(context, state, $"member {member.Id} serves as {state.State}");
        return state.Serves ? ExitCode.Ok : throw new CliException(
            $"Member {member.Id} is still {state.State}. {state.Advice} Until then, the old voters decide.");
    }

    /// <summary>Prints a member's state.</summary>
    internal static void Tell(CommandContext context, MemberState state, string text)
    {
        if (context.Json)
        {
            context.WriteJson(new JsonObject { ["id"] = state.Member.Id, ["state"] = state.State });
        }
        else if (state.Serves)
        {
            context.Note(text);
        }
    }
}

/// <summary><c>coord member remove</c>.</summary>
internal sealed class MemberRemoveCommand()
    : CliCommand("remove", "Move a member's namespaces away and remove it for good")
{
    private readonly Argument<int> _id = new("id") { Description = "The member's id" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord member remove 3 --key ensemble.key", "then stop that silo")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_id, SiloExit.Force, GridLink.Wait];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        EnsembleConfig before = await Ensemble.ReadAsync(context);
        EnsembleMember member = Ensemble.Find(before, context.Get(_id));
        await SiloExit.PrepareAsync(context, context.Get(_id));
        await MembershipChange.MakeAsync(context, before, null, member);
        if (!member.IsObserver)
        {
            await AwaitReleaseAsync(context, before, member);
        }

        context.Note(
            $"member {member.Id} is removed. Stop that silo. Delete its data once the others accept writes "
            + "without it");
        return ExitCode.Ok;
    }

    // A removed voter goes on voting and serving while the group waits for a new one.
    private static async Task AwaitReleaseAsync(CommandContext context, EnsembleConfig before, EnsembleMember gone)
    {
        if ((await Ensemble.AwaitAsync(context, gone, TimeSpan.FromSeconds(5), static state => !state.Serves)).Serves
            && Array.Find(await Ensemble.AskAsync(context, before), IsAwaited) is { } awaited)
        {
            throw new CliException(
                $"Member {gone.Id} has left the list, but keep it running: the group may need its vote until member "
                + $"{awaited.Member.Id} serves ({awaited.State}). Start that member, or remove it.");
        }

        bool IsAwaited(MemberState state) => state.Member != gone && !state.Member.IsObserver && !state.Serves;
    }
}

/// <summary><c>coord member promote</c>.</summary>
internal sealed class MemberPromoteCommand() : CliCommand("promote", "Turn an observer into a voter")
{
    private readonly Argument<int> _id = new("id") { Description = "The observer's id" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord member promote 5 --key ensemble.key", "once it has caught up")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_id, MemberCommand.Wait];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        EnsembleConfig before = await Ensemble.ReadAsync(context);
        EnsembleMember member = Ensemble.Find(before, context.Get(_id));
        if (!member.IsObserver)
        {
            throw new CliException($"Member {member.Id} is already a participant.");
        }

        member = member with { IsObserver = false };
        await MembershipChange.MakeAsync(context, before, member, null);
        return await MemberCommand.AwaitAsync(context, member);
    }
}

/// <summary><c>coord member digest</c>.</summary>
internal sealed class MemberDigestCommand()
    : CliCommand("digest", "Print the value of the setting Coord:SuperDigest for a super user")
{
    private readonly Argument<string> _credentials = new("user:password") { Description = "For instance super:secret" };

    private readonly Option<string> _algorithm = new Option<string>("--algorithm")
    {
        Description = "The hash, as in the setting Coord:DigestAlgorithm",
        DefaultValueFactory = static _ => "SHA1",
    }.AcceptOnlyFromAmong("SHA1", "SHA-256", "SHA-384", "SHA-512", "SHA3-256", "SHA3-384", "SHA3-512");

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord member digest super:secret", "the same on all members")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_credentials, _algorithm];

    /// <inheritdoc/>
    public override Task<int> RunAsync(CommandContext context)
    {
        string hash = context.Get(_algorithm)!.Replace("SHA-", "SHA", StringComparison.Ordinal);
        context.Out.WriteLine(CallerIdentities.DigestId(context.Get(_credentials)!, new(hash)));
        return Task.FromResult(ExitCode.Ok);
    }
}
