namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Among the services, the clock with which jobs compare the host's, in place of the servers'. A server that runs in
/// the application has the host's own clock, and so could not show that it is wrong.
/// </summary>
/// <param name="ReadAsync">Reads the time.</param>
internal sealed record ReferenceClock(Func<CancellationToken, Task<DateTimeOffset>> ReadAsync);
