using System.Reflection;

namespace Orleans.Coord.Recipes.Tests;

public sealed class LostLinkTests
{
    [Fact]
    public async Task It_is_cancelled_in_the_moment_in_which_the_session_ends_and_by_no_callback()
    {
        await using var client = new CoordClient(new() { ConnectionString = "127.0.0.1:1" });
        using var link = new LostLink(client, client.SessionLost);
        Assert.False(link.Token.IsCancellationRequested);
        ValueTask closing = client.DisposeAsync();
        Assert.True(link.Token.IsCancellationRequested);
        await closing;
    }

    [Fact]
    public async Task It_is_cancelled_with_each_of_the_others_until_it_is_cut()
    {
        await using var client = new CoordClient(new() { ConnectionString = "127.0.0.1:1" });
        using var first = new CancellationTokenSource();
        using var second = new CancellationTokenSource();
        using var link = new LostLink(client, first.Token, second.Token);
        var cut = new LostLink(client, first.Token, second.Token);
        cut.Dispose();
        await second.CancelAsync();
        Assert.True(link.Token.IsCancellationRequested);
        Assert.False(cut.Token.IsCancellationRequested);
    }

    [Fact]
    public void It_begins_cancelled_if_the_session_is_overdue_and_nobody_has_been_told_yet()
    {
        using var link = new LostLink(DispatchProxy.Create<ICoordClient, JustWoken>());
        Assert.True(link.Token.IsCancellationRequested);
    }

    /// <summary>A client whose process wakes from a long pause, before its heartbeat thread has run.</summary>
    public class JustWoken : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == nameof(ICoordClient.LinkSessionLost)
                ? new CancellationTokenSource()
                : SessionState.Expired;
    }
}
