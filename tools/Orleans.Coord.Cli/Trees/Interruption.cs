namespace Orleans.Coord.Cli;

/// <summary>Why long work has stopped half-way. Its command adds what stays, and how to go on.</summary>
internal static class Interruption
{
    /// <summary>The cause as a sentence, and the exit code; null if the exception is a bug.</summary>
    public static (string Cause, int Code)? Explain(Exception failure) => failure switch
    {
        OperationCanceledException => ("Interrupted.", ExitCode.Interrupted),
        // Many requests were under way, so advice about one of them would mislead.
        OutcomeUnknownException => ("The connection was lost.", ExitCode.Unreachable),
        _ => Failures.Explain(failure),
    };
}
