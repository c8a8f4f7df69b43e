using System.Text;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>Answers four-letter words exactly in ZooKeeper's format, because people's monitoring parses it.</summary>
internal sealed class FourLetterAnswers(ReportSource source)
{
    // An answer to mntr takes a millisecond or more. Thousands at once would fill the pool, which new clients need.
    private readonly AnswerLine _figures = new();

    private readonly HashSet<string> _allowed = FourLetterWord.Parse(source.Options.FourLetterWords);

    /// <summary>The answer to a word. Never fails: a server that cannot tell says that it is not serving.</summary>
    /// <param name="word">The word.</param>
    /// <param name="argument">What followed it; 0 for most.</param>
    /// <param name="asker">Its connection.</param>
    /// <param name="evicted">Cancelled if this server ends the asker's connection.</param>
    public async ValueTask<string> AnswerAsync(
        string word, long argument, ClientConnection asker, CancellationToken evicted)
    {
        (Report report, bool isCarried) = (AllReports.ByWord[word], asker.IsCarried);
        if (!report.IsHealth && !MayAsk(asker, word))
        {
            return $"{word} is not executed because it is not in the whitelist.";
        }

        if (!report.IsLong && !report.HasAllFigures)
        {
            return await ComposeAsync(report, argument, isCarried);
        }

        string answer = AnswerLine.Refusal + ".\n";
        await (report.IsLong ? source.Lists : _figures).TryRunAsync(
            async () => answer = await ComposeAsync(report, argument, isCarried), evicted);
        return answer;
    }

    private bool MayAsk(ClientConnection asker, string word) => _allowed.Contains(word)
        && (word == "srvr" || !source.Options.KeepsWordsLocal || Loopback.IsThisMachine(asker.RemoteEndPoint.Address)
            || asker.TransportIdentities.Any(static identity => identity != Authenticator.Stranger));

    private async Task<string> ComposeAsync(Report report, long argument, bool isCarried)
    {
        if (await source.AskAsync(report, argument) is not { } found)
        {
            return report.NotServing;
        }

        var text = new StringBuilder();
        report.Text!(text, found with { IsCarried = isCarried });
        if (found.Server.IsCutShort)
        {
            text.Append("This list is not complete, because it is too long (MaxReportBytes). mntr has the totals.\n");
        }

        return text.ToString();
    }
}
