using System.Collections.Concurrent;
using System.Globalization;
using Orleans.Runtime;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>A grain that is reminded.</summary>
public interface IForgetfulGrain : IGrainWithStringKey
{
    /// <summary>Asks to be reminded after a time, and then again and again.</summary>
    Task AskAsync(string name, TimeSpan time);

    /// <summary>Wants no more of it, and returns the names of what is left.</summary>
    Task<string[]> ForgetAsync(string name);
}

/// <summary>As its interface says.</summary>
public sealed class ForgetfulGrain : Grain, IForgetfulGrain, IRemindable
{
    /// <summary>Who was reminded of what.</summary>
    internal static ConcurrentDictionary<string, TaskCompletionSource> Reminded { get; } = [];

    /// <inheritdoc/>
    public Task AskAsync(string name, TimeSpan time) => this.RegisterOrUpdateReminder(name, time, time);

    /// <inheritdoc/>
    public async Task<string[]> ForgetAsync(string name)
    {
        await this.UnregisterReminder((await this.GetReminder(name))!);
        return [.. (await this.GetReminders()).Select(reminder => reminder.ReminderName)];
    }

    /// <inheritdoc/>
    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        Reminded.GetOrAdd(reminderName, static _ => new()).TrySetResult();
        return Task.CompletedTask;
    }
}

/// <summary>What Orleans asks of a table of reminders.</summary>
public sealed class ReminderTests(OneCluster cluster) : IClassFixture<OneCluster>
{
    private static readonly DateTime _start = new(2026, 12, 18, 9, 30, 0, DateTimeKind.Utc);
    private readonly IReminderTable _table = cluster.Reminders;

    [Fact]
    public async Task A_grain_is_reminded_until_it_wants_no_more()
    {
        string name = $"tea/{Guid.NewGuid()}";
        IForgetfulGrain grain = cluster.Grains.GetGrain<IForgetfulGrain>("a, b");
        await grain.AskAsync(name, TimeSpan.FromSeconds(1));
        await grain.AskAsync("other", TimeSpan.FromHours(1));
        await ForgetfulGrain.Reminded.GetOrAdd(name, static _ => new()).Task.Soon();
        Assert.Equal(["other"], await grain.ForgetAsync(name));
    }

    [Fact]
    public async Task What_is_written_is_read_with_all_it_has()
    {
        ReminderEntry entry = New("written", "each, day");
        string etag = (await _table.UpsertRow(entry))!;
        ReminderEntry read = (await _table.ReadRow(entry.GrainId, entry.ReminderName))!;
        Assert.Equal((entry.GrainId, entry.ReminderName, entry.StartAt, entry.Period, etag),
            (read.GrainId, read.ReminderName, read.StartAt, read.Period, read.ETag));
        Assert.Equal(DateTimeKind.Utc, read.StartAt.Kind);
        Assert.Null(await _table.ReadRow(entry.GrainId, "each"));
    }

    [Fact]
    public async Task Only_the_newest_etag_removes_a_reminder()
    {
        ReminderEntry entry = New("removed", "r");
        string first = (await _table.UpsertRow(entry))!;
        string second = (await _table.UpsertRow(entry))!;
        Assert.False(await _table.RemoveRow(entry.GrainId, "r", first));
        Assert.True(await _table.RemoveRow(entry.GrainId, "r", second));
        Assert.False(await _table.RemoveRow(entry.GrainId, "r", second));

        // One that is made anew is not the one of before.
        Assert.DoesNotContain(await _table.UpsertRow(entry), new[] { first, second });
        Assert.False(await _table.RemoveRow(entry.GrainId, "r", first));
    }

    [Fact]
    public async Task A_grain_s_own_reminders_are_found_and_no_others()
    {
        await Task.WhenAll(_table.UpsertRow(New("own", "1")), _table.UpsertRow(New("own", "2")),
            _table.UpsertRow(New("own2", "3")));
        ReminderTableData found = await _table.ReadRows(New("own", "").GrainId);
        Assert.Equal(["1", "2"], found.Reminders.Select(entry => entry.ReminderName).Order());
    }

    [Fact]
    public async Task Each_range_of_the_ring_has_its_reminders()
    {
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => _table.UpsertRow(New($"ring{i}", "r"))));
        uint[] places = [.. (await _table.ReadRows(0, 0)).Reminders
            .Select(entry => entry.GrainId.GetUniformHashCode()).Order()];
        Assert.True(places.Length >= 100);
        uint[] bounds =
            [0, 1, places[0], places[10], places[10] + 1, places[50], 0x80000000, places[^1], uint.MaxValue];
        foreach (uint begin in bounds)
        {
            foreach (uint end in bounds)
            {
                ReminderTableData found = await _table.ReadRows(begin, end);
                // Another test may write meanwhile.
                uint[] told = [.. found.Reminders.Select(entry => entry.GrainId.GetUniformHashCode())
                    .Intersect(places).Order()];
                Assert.Equal(places.Distinct().Where(place => begin < end
                    ? place > begin && place <= end
                    : place > begin || place <= end), told);
            }
        }
    }

    [Fact]
    public async Task Znodes_with_foreign_names_hide_no_reminder()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using Client.CoordDataSource clients = server.CreateDataSource();
        var table = new ZnodeReminderTable(clients, "/reminders");
        await table.UpsertRow(New("grain", "tea"));
        foreach (string junk in (string[])["notes/1", "0a/x", "0a/backup-of-today"])
        {
            await clients.Current.EnsurePathAsync($"/reminders/{junk}");
        }

        Assert.Single((await table.ReadRows(0, 0)).Reminders);
    }

    private static ReminderEntry New(string grain, string name) => new()
    {
        GrainId = GrainId.Create("test", grain),
        ReminderName = name,
        StartAt = _start,
        Period = TimeSpan.Parse("1.02:03:04", CultureInfo.InvariantCulture),
    };
}
