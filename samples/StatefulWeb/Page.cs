namespace StatefulWeb;

/// <summary>Counts the visits to one page.</summary>
public interface IPage : IGrainWithStringKey
{
    /// <summary>Counts a visit, and returns the sum.</summary>
    Task<long> VisitAsync();

    /// <summary>From now on, makes a digest each minute.</summary>
    Task BeginDigestsAsync();

    /// <summary>What is stored.</summary>
    Task<PageState> ReadAsync();
}

/// <summary>What is stored about a page.</summary>
/// <param name="Visits">How often it was visited.</param>
/// <param name="Digests">How often its reminder has fired.</param>
[GenerateSerializer]
public sealed record PageState(long Visits = 0, long Digests = 0);

/// <summary>An ordinary grain. Its state and its reminder are in the cluster's own tree.</summary>
internal sealed class Page([PersistentState("page")] IPersistentState<PageState> page) : Grain, IPage, IRemindable
{
    public async Task<long> VisitAsync()
    {
        await SaveAsync(page.State with { Visits = page.State.Visits + 1 });
        return page.State.Visits;
    }

    public Task BeginDigestsAsync() => this.RegisterOrUpdateReminder("digest", TimeSpan.Zero, TimeSpan.FromMinutes(1));

    public Task<PageState> ReadAsync() => Task.FromResult(page.State);

    public Task ReceiveReminder(string reminderName, TickStatus status) =>
        SaveAsync(page.State with { Digests = page.State.Digests + 1 });

    private async Task SaveAsync(PageState next)
    {
        try
        {
            page.State = next;
            await page.WriteStateAsync();
        }
        catch
        {
            // The write may or may not have happened. The next activation reads what is stored.
            DeactivateOnIdle();
            throw;
        }
    }
}
