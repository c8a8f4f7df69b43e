using System.CommandLine;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Cli;

/// <summary><c>coord member transfer</c>.</summary>
internal sealed class MemberTransferCommand()
    : CliCommand("transfer", "Make another member the leader; writes pause for a moment, and none is lost")
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);

    private readonly Argument<int> _id = new("id") { Description = "The id of the new leader" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord member transfer 2 --auth super:PASSWORD", "before work on the machine of the leader")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_id];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        EnsembleConfig config = await Ensemble.ReadAsync(context);
        EnsembleMember target = Ensemble.Find(config, context.Get(_id));
        List<ServerAddress> servers = await LeaderFirstAsync(context, config);
        long start = Environment.TickCount64;
        bool leadsAlready = true;
        while (true)
        {
            (TransferVerdict verdict, int leader) = await AskAsync(context, servers, (int)target.Id);
            if (leader == target.Id)
            {
                MemberCommand.Tell(
                    context, new(target, "leader", null),
                    $"member {target.Id} leads {(leadsAlready ? "already" : "now")}");
                return ExitCode.Ok;
            }

            if (verdict is TransferVerdict.NoVoter || (verdict is TransferVerdict.Behind && leadsAlready)
                || Environment.TickCount64 - start > context.Link.Settings.Timeout.TotalMilliseconds)
            {
                throw new CliException(Explain(verdict, target.Id));
            }

            leadsAlready = false;
            await Task.Delay(_pause, context.Cancellation);
        }
    }

    private static string Explain(TransferVerdict verdict, long target) => verdict switch
    {
        TransferVerdict.NotLeader =>
            "None of these servers is the leader. Pass all members with --servers, or try again once there is a "
            + "leader. `coord member list` shows it.",
        TransferVerdict.NoVoter =>
            $"Member {target} does not vote, so it cannot lead. `coord member promote {target}` turns it into a voter.",
        TransferVerdict.Behind =>
            $"Member {target} is too far behind to take over. Nothing has changed. `coord member list` shows it.",
        _ =>
            $"Member {target} was asked to take over, but has not done so. `coord member list` shows its state, and "
            + "the leader.",
    };

    // The configuration may lack the members' client addresses. Then the leader is one of the servers in --servers.
    private static async Task<List<ServerAddress>> LeaderFirstAsync(CommandContext context, EnsembleConfig config)
    {
        MemberState[] members = await Ensemble.AskAsync(context, config);
        IEnumerable<ServerAddress> known = members
            .OrderByDescending(static one => one.State == "leader")
            .Select(one => Ensemble.AddressOf(one.Member, context.Link.Settings.Tls is not null))
            .OfType<ServerAddress>();
        return [.. known.Concat(context.Link.Settings.Servers).Distinct()];
    }

    private static async Task<(TransferVerdict Verdict, int Leader)> AskAsync(
        CommandContext context, List<ServerAddress> servers, int id)
    {
        (TransferVerdict Verdict, int Leader) answer = (TransferVerdict.NotLeader, 0);
        foreach (ServerAddress server in servers)
        {
            await using Link link = context.LinkTo(server.ToString());
            try
            {
                answer = await link.AskAsync(
                    (client, limit) => client.SendAdminAsync<TransferOperation, (TransferVerdict, int)>(new(id), limit),
                    context.Cancellation);
                if (answer.Verdict != TransferVerdict.NotLeader || answer.Leader == id)
                {
                    return answer;
                }
            }
            catch (CoordException e)
            {
                throw new CliException(
                    e.Code == CoordErrorCode.Unimplemented
                        ? $"{server} does not support this, because it is a ZooKeeper or an older version. A "
                            + "leader that you stop hands over leadership by itself."
                        : MembershipChange.Explain(e.Code),
                    Failures.CodeOf(e.Code));
            }
            catch (CliException e) when (e.Code == ExitCode.Unreachable)
            {
                // Another server may be the leader.
            }
        }

        return answer;
    }
}
