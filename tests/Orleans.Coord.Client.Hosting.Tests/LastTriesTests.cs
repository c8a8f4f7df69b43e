using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Client.Hosting.Tests;

public sealed class LastTriesTests
{
    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public async Task Last_tries_run_one_at_a_time_however_long_their_line_is()
    {
        var tries = new LastTries(_clock);
        Task<IDisposable>[] all = [.. Enumerable.Range(0, 10).Select(_ => tries.EnterAsync(isLastTry: true, default))];
        for (int next = 0; next < all.Length; next++)
        {
            using IDisposable turn = await all[next].Soon();
            _clock.Advance(TimeSpan.FromMinutes(2));
            Assert.Equal(next + 1, all.Count(static one => one.IsCompleted));
        }
    }

    [Fact]
    public async Task A_last_try_that_never_ends_lets_others_pass_and_then_one_further_last_try()
    {
        var tries = new LastTries(_clock);
        using IDisposable endless = await tries.EnterAsync(isLastTry: true, default);
        Task<IDisposable> ordinary = tries.EnterAsync(isLastTry: false, default);
        Task<IDisposable>[] suspects = [tries.EnterAsync(true, default), tries.EnterAsync(true, default)];
        Assert.False(ordinary.IsCompleted);
        _clock.Advance(TimeSpan.FromSeconds(10));
        (await ordinary.Soon()).Dispose();

        Assert.False(suspects[0].IsCompleted);
        _clock.Advance(TimeSpan.FromMinutes(10));
        using IDisposable next = await suspects[0].Soon();
        Assert.False(suspects[1].IsCompleted);
    }

    [Fact]
    public async Task A_last_try_waits_for_ordinary_runs_and_one_that_gives_up_holds_nobody_back()
    {
        var tries = new LastTries(_clock);
        IDisposable running = await tries.EnterAsync(isLastTry: false, default);
        using var stop = new CancellationTokenSource();
        Task<IDisposable> first = tries.EnterAsync(isLastTry: true, stop.Token);
        Task<IDisposable> second = tries.EnterAsync(isLastTry: true, default);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first.Soon());
        Assert.False(second.IsCompleted);
        running.Dispose();
        (await second.Soon()).Dispose();
    }
}
