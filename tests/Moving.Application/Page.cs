namespace Moving;

public interface IPage : IGrainWithStringKey
{
    Task<long> VisitAsync();

    Task BeginDigestsAsync();

    Task<long> CountDigestsAsync();
}

/// <summary>A stored count, and a reminder that counts only in memory, so that each run must see it fire.</summary>
internal sealed class Page([PersistentState("visits")] IPersistentState<long> visits) : Grain, IPage, IRemindable
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private long _digests;

    public async Task<long> VisitAsync()
    {
        visits.State++;
        await visits.WriteStateAsync();
        return visits.State;
    }

    public Task BeginDigestsAsync() => this.RegisterOrUpdateReminder("digest", TimeSpan.Zero, Period);

    public Task<long> CountDigestsAsync() => Task.FromResult(_digests);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        _digests++;
        return Task.CompletedTask;
    }
}
