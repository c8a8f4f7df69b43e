using System.CommandLine;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Cli;

/// <summary>The arguments of <c>add</c> and <c>replace</c> that describe the new member.</summary>
internal sealed class JoinerOptions
{
    private readonly Argument<string> _member = new("member")
    {
        Description = "ID=HOST:PORT, with the port for members; or the ID of a silo that has joined as an observer",
    };

    private readonly Option<string?> _clients = new("--clients")
    {
        Description = "Its address for clients: PORT or HOST:PORT", HelpName = "HOST:PORT",
    };

    /// <summary>The argument and its options.</summary>
    public IReadOnlyList<Symbol> Parameters => [_member, _clients, MemberCommand.Wait];

    /// <summary>The new member.</summary>
    /// <exception cref="CliException">The arguments cannot be read, or the id is in use.</exception>
    public EnsembleMember Read(CommandContext context, EnsembleConfig before)
    {
        (string member, string? clients) = (context.Get(_member)!, context.Get(_clients));
        EnsembleMember? there = before.Members.FirstOrDefault(one => $"{one.Id}" == member.Split('=')[0]);
        if (there is not null)
        {
            // A silo that has joined by itself knows its addresses best.
            return there.IsObserver ? there
                : throw new CliException($"Member {there.Id} already exists: {there}.", ExitCode.Conflict);
        }

        return (clients is null ? null : Parse($"{member};{clients}")) ?? throw CliException.Usage(
            $"'{member}'{(clients is null ? "" : $" with --clients '{clients}'")} is not valid. Write ID=HOST:PORT, "
            + "with an id from 1 to 255, and --clients PORT or --clients HOST:PORT. An id alone must be that of an "
            + "observer.");
    }

    /// <summary>Whether the member may be named by a number above 255, as a silo's log does when ids return.</summary>
    public bool TakesNumbers { get; init; }

    /// <summary>Waits until it serves.</summary>
    public static Task<int> AwaitAsync(CommandContext context, EnsembleMember joiner) =>
        MemberCommand.AwaitAsync(context, joiner with { Id = Tenures.IdOf(joiner.Id).Value });

    private EnsembleMember? Parse(string text) =>
        TakesNumbers && text.Split('=', 2) is [var first, var rest] && int.TryParse(first, out int number)
        && Tenures.IsLater(number) && EnsembleMember.ParseShort($"1={rest}") is { } later
            ? later with { Id = number }
            : EnsembleMember.ParseShort(text);
}

/// <summary><c>coord member add</c>.</summary>
internal sealed class MemberAddCommand() : CliCommand("add", "Add a member, which votes once it has caught up")
{
    private readonly JoinerOptions _joiner = new();
    private readonly Option<bool> _observer = new("--observer")
    {
        Description = "Add an observer, which serves clients and never votes",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord member add 4=d:2888 --clients d:2181 --auth super:PASSWORD", "a silo that runs with Coord:Join=true"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [.. _joiner.Parameters, _observer];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        EnsembleConfig before = await Ensemble.ReadAsync(context);
        EnsembleMember joiner = _joiner.Read(context, before) with { IsObserver = context.Get(_observer) };
        await MembershipChange.MakeAsync(context, before, joiner, null);
        string kind = joiner.IsObserver ? "observer" : "participant";
        context.Note($"member {joiner.Id} is in the configuration as {kind}; waiting until it serves");
        return await JoinerOptions.AwaitAsync(context, joiner);
    }
}

/// <summary><c>coord member replace</c>.</summary>
internal sealed class MemberReplaceCommand()
    : CliCommand("replace", "Remove a member whose data is lost, and add one with a new id, in one change")
{
    private readonly Argument<int> _old = new("old") { Description = "The id of the member that is gone" };
    private readonly JoinerOptions _joiner = new() { TakesNumbers = true };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord member replace 3 4 --key ensemble.key", "member 4 has joined as an observer"),
        ("coord member replace 3 4=c:2888 --clients c:2181 --key ensemble.key", "the same machine, a new disk"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_old, SiloExit.Force, .. _joiner.Parameters];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        EnsembleConfig before = await Ensemble.ReadAsync(context);
        EnsembleMember gone = Ensemble.Find(before, context.Get(_old));
        EnsembleMember joiner = _joiner.Read(context, before) with { IsObserver = gone.IsObserver };
        if (joiner.Id == gone.Id)
        {
            throw CliException.Usage($"Member {gone.Id} cannot replace itself. The new member needs a new id.");
        }

        await SiloExit.PrepareAsync(context, context.Get(_old));
        // This is one change, so the lost member and the new one never both count as voters.
        await MembershipChange.MakeAsync(context, before, joiner, gone);
        context.Note(
            $"member {joiner.Id} is in the configuration; waiting until it serves. If member {gone.Id} still runs, "
            + "keep it running until then: the group may need its vote");
        int code = await JoinerOptions.AwaitAsync(context, joiner);
        context.Note($"member {gone.Id} is removed, and its data are refused from now on");
        return code;
    }
}
