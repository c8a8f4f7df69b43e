using System.Reflection;

namespace Orleans.Coord.Recipes.Tests;

public sealed class PausedHolderTests
{
    [Theory]
    [InlineData(SessionState.Connected, false)]
    [InlineData(SessionState.Expired, true)]
    public async Task Work_that_begins_after_the_lease_has_run_out_finds_its_token_cancelled(
        SessionState byTheClock, bool isCancelled)
    {
        ICoordClient client = DispatchProxy.Create<ICoordClient, JustWoken>();
        ((JustWoken)(object)client).State = byTheClock;
        var held = new HeldZnode(client, new("/lock/own", default));

        await held.WorkAsync(
            (hold, lost) =>
            {
                Assert.Equal(isCancelled, lost.IsCancellationRequested);
                Assert.Equal(isCancelled, hold.HandleLostToken.IsCancellationRequested);
                return Task.CompletedTask;
            },
            CancellationToken.None);
    }

    /// <summary>Its process wakes from a pause. Its heartbeat thread has not run, and no answer comes.</summary>
    public class JustWoken : DispatchProxy
    {
        public SessionState State { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Name switch
        {
            "get_State" => State,
            nameof(ICoordClient.LinkSessionLost) => new CancellationTokenSource(),
            nameof(ICoordClient.TryGetAndWatchAsync) => new TaskCompletionSource<Watched<ZnodeData>?>().Task,
            _ => throw new NotSupportedException(targetMethod.Name),
        };
    }
}
