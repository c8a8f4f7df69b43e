namespace Orleans.Coord.Client;

/// <content>Time limits for callers.</content>
internal sealed partial class Session
{
    /// <summary>Which server the client is connected to, or why there is none. For messages.</summary>
    public string Whereabouts => State.Value == SessionState.Connected && _server is { } server
        ? $"the client is connected to {_dialer.NameOf(server)}"
        : _dialer.Trouble;

    /// <summary>Waits until connected, at most <see cref="CoordClientOptions.ConnectTimeout"/>.</summary>
    public async Task<SessionState> WaitForConnectedAsync(TimeLimit limit)
    {
        try
        {
            return await State.WaitAsync(SessionState.Connected, limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsOver)
        {
            string whom = Options.HasCallback ? "a server" : Options.Servers;
            throw new CoordTimeoutException(
                null, $"Not connected to {whom} within {Seconds(Options.ConnectTimeout)}: {_dialer.Trouble}.");
        }
    }

    private static string Seconds(TimeSpan time) => $"{time.TotalSeconds:0.###} s";

    private async Task WaitForPlaceAsync(Request request, CancellationToken cancellationToken)
    {
        using var limit = new TimeLimit(Options.OperationTimeout, Options.TimeProvider, cancellationToken);
        try
        {
            await _places.WaitAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsOver)
        {
            throw TimedOut(request, outcomeUnknown: false);
        }
    }

    /// <summary>Creates the exception for a request that took too long.</summary>
    public CoordTimeoutException TimedOut(Request request, bool outcomeUnknown)
    {
        string? path = request.CallerPath;
        return new CoordTimeoutException(
            path,
            $"{request.Code}{(path is null ? "" : $" at {path}")} was not answered within "
            + $"{Seconds(Options.OperationTimeout)}: {Whereabouts}."
            + (outcomeUnknown ? " The write may have happened, or may still happen." : ""),
            outcomeUnknown);
    }
}
