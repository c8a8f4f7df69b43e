using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Numbered writes, which run once however often a client sends them (docs/reference/protocol.md). The session keeps
/// the answers.
/// </summary>
internal sealed class NumberedWrites(TreeCore core, WriteRequests requests)
{
    /// <summary>See <see cref="CoordStateMachine.HasRun"/>.</summary>
    public bool HasRun(long sessionId, ReadOnlySpan<byte> body, out int answerBytes)
    {
        KeptResult kept = default;
        bool hasRun = core.Sessions.TryGet(sessionId, out Session? session)
            && session.Results is { } results
            && results.TryFind(new JuteReader(body).ReadLong(), out kept);
        answerBytes = hasRun ? kept.Body.Length : 0;
        return hasRun;
    }

    /// <summary>Runs a write once, however often it is sent, and repeats its first answer each time.</summary>
    public CoordErrorCode Run(in Command command, ApplyResult result)
    {
        if (core.FeatureLevel < Operation.Of(OpCode.Numbered).Level)
        {
            return CoordErrorCode.Unimplemented;
        }

        var reader = new JuteReader(command.Body);
        WrappedRequest request = WrappedRequest.Read(OpCode.Numbered, ref reader);
        (long number, long lowest, OpCode op) = (request.Number, request.LowestUnanswered, request.Op);
        if (reader.Failed)
        {
            return CoordErrorCode.MarshallingError;
        }

        bool isValid = lowest >= 1 && lowest <= number && Operation.Of(op).MayBeNumbered;
        if (!isValid || !core.Sessions.TryGet(command.SessionId, out Session? session))
        {
            return CoordErrorCode.BadArguments;
        }

        if (number - lowest >= CoordLimits.MaxSessionResults)
        {
            core.Budget.Refusal = WriteRefusals.Unanswered;
            return CoordErrorCode.BadArguments;
        }

        KeptResults results = core.Sessions.ForgetResults(session, lowest);
        bool isRepeat = number <= Math.Max(results.Last, results.Lowest - 1);
        if (isRepeat && !(Plants.Built && core.Has(TreeFaults.RunRepeat)))
        {
            return Repeat(results, number, result);
        }

        if (results.IsFull || core.Sessions.HasTooManyResults(results, core.Budget.Limits.ResultBytes))
        {
            core.Budget.Refusal = results.IsFull ? WriteRefusals.SessionResults : WriteRefusals.Results;
            return CoordErrorCode.ThrottledOp;
        }

        CoordErrorCode code = requests.Run(command.With(op, reader.Rest), result);
        byte[] body = code == CoordErrorCode.Ok ? result.Body.Written.ToArray() : [];
        core.Sessions.KeepResult(session, new KeptResult(number, core.LastApplied, code, body));
        return code;
    }

    /// <summary>
    /// A write whose number was skipped never ran. It was refused before it reached the log, and stays refused.
    /// </summary>
    private static CoordErrorCode Repeat(KeptResults results, long number, ApplyResult result)
    {
        if (!results.TryFind(number, out KeptResult kept))
        {
            return CoordErrorCode.SystemError;
        }

        result.Zxid = kept.Zxid;
        result.Body.WriteRaw(kept.Body);
        return kept.Code;
    }
}
