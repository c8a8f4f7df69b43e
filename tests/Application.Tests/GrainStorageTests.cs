using Orleans.Coord.Clustering;
using Orleans.Storage;

namespace Application.Tests;

/// <summary>A state with values of several kinds.</summary>
[GenerateSerializer]
public sealed record Purse
{
    /// <summary>Whose it is.</summary>
    [Id(0)]
    public string? Owner { get; set; }

    /// <summary>What is in it.</summary>
    [Id(1)]
    public long Coins { get; set; }
}

/// <summary>A grain with a state.</summary>
public interface IPurseGrain : IGrainWithStringKey
{
    /// <summary>Puts some in, and returns how many there are.</summary>
    Task<long> AddAsync(long coins);

    /// <summary>Forgets all, and this activation with it.</summary>
    Task EmptyAsync();

    /// <summary>Ends the activation.</summary>
    Task LeaveAsync();
}

/// <summary>As its interface says.</summary>
public sealed class PurseGrain([PersistentState("purse")] IPersistentState<Purse> purse) : Grain, IPurseGrain
{
    /// <inheritdoc/>
    public async Task<long> AddAsync(long coins)
    {
        purse.State.Coins += coins;
        await purse.WriteStateAsync();
        return purse.State.Coins;
    }

    /// <inheritdoc/>
    public async Task EmptyAsync()
    {
        await purse.ClearStateAsync();
        DeactivateOnIdle();
    }

    /// <inheritdoc/>
    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

public sealed class GrainStorageTests(TwoSilos silos) : GrainStorageContract(silos), IClassFixture<TwoSilos>;

public sealed class DeletingSilos : TwoSilos
{
    protected override void Configure(ISiloBuilder silo) =>
        silo.Configure<CoordGrainStorageOptions>(static options => options.DeleteStateOnClear = true);
}

public sealed class DeletingGrainStorageTests : GrainStorageContract, IClassFixture<DeletingSilos>
{
    private readonly DeletingSilos _silos;

    public DeletingGrainStorageTests(DeletingSilos silos)
        : base(silos) => _silos = silos;

    [Fact]
    public async Task States_that_come_and_go_leave_no_znode()
    {
        int before = await CountStatesAsync();

        // So many at once that deletions in one folder meet.
        await Task.WhenAll(Enumerable.Range(0, 1000).Select(async key =>
        {
            IPurseGrain grain = _silos.Cluster.Client.GetGrain<IPurseGrain>($"visitor-{key}");
            await grain.AddAsync(1);
            Assert.Equal(3, await grain.AddAsync(2));
            await grain.EmptyAsync();
        }));

        Assert.Equal(before, await CountStatesAsync());
    }

    // The stale write has compared the etag already when the state is made anew, with the same version.
    [Fact]
    public async Task A_write_is_refused_if_its_state_is_deleted_and_made_anew_meanwhile()
    {
        var storage = _silos.Cluster.Silos[0].ServiceProvider.GetRequiredKeyedService<IGrainStorage>("Default");
        await using CoordClient other = await CoordClient.ConnectAsync(_silos.Server.ConnectionString);
        for (int round = 0; round < 200; round++)
        {
            GrainId grain = GrainId.Create("race", $"{round}");
            GrainState<Purse> stale = new() { State = new() { Owner = "stale" } };
            await storage.WriteStateAsync("purse", grain, stale);
            string folder = $"{await RootAsync(other)}/{(byte)grain.GetUniformHashCode():x2}";
            string path = $"{folder}/race%2F{round},purse";

            Task write = storage.WriteStateAsync("purse", grain, stale);
            await other.CreateTransaction().Set(folder, default).Delete(path).Create(path, "new"u8.ToArray())
                .CommitAsync();

            Assert.True(await Record.ExceptionAsync(() => write) is null or InconsistentStateException);
            Assert.Equal("new"u8.ToArray(), (await other.GetAsync(path)).Data.ToArray());
        }
    }

    private static async Task<string> RootAsync(CoordClient client) =>
        $"/orleans/{(await client.GetChildrenAsync("/orleans")).Names.Single()}/storage/Default";

    private async Task<int> CountStatesAsync()
    {
        await _silos.Cluster.Client.GetGrain<IPurseGrain>("resident").AddAsync(1);
        await using CoordClient client = await CoordClient.ConnectAsync(_silos.Server.ConnectionString);
        string root = await RootAsync(client);
        Stat?[] folders = await Task.WhenAll(
            (await client.GetChildrenAsync(root)).Names.Select(name => client.ExistsAsync($"{root}/{name}")));
        return folders.Sum(folder => folder!.Value.NumChildren);
    }
}

/// <summary>What Orleans asks of a grain storage.</summary>
public abstract class GrainStorageContract(TwoSilos silos)
{
    private const string Name = "purse";
    private readonly IGrainStorage _storage =
        silos.Cluster.Silos[0].ServiceProvider.GetRequiredKeyedService<IGrainStorage>("Default");

    [Fact]
    public async Task A_state_outlives_its_activation_until_it_is_cleared()
    {
        IPurseGrain grain = silos.Cluster.Client.GetGrain<IPurseGrain>("Jürgen & Söhne/1");
        Assert.Equal(3, await grain.AddAsync(3));
        await grain.LeaveAsync();
        Assert.Equal(5, await grain.AddAsync(2));
        await grain.EmptyAsync();
        Assert.Equal(1, await grain.AddAsync(1));
    }

    [Fact]
    public async Task What_was_never_written_is_new_and_has_no_etag()
    {
        GrainState<Purse> state = new() { State = new() { Owner = "old" }, RecordExists = true };
        await _storage.ReadStateAsync(Name, NewGrain(), state);
        Assert.False(state.RecordExists);
        Assert.Null(state.ETag);
        Assert.Equal(new Purse(), state.State);
    }

    [Fact]
    public async Task A_grain_s_states_are_apart()
    {
        GrainId grain = NewGrain();
        await _storage.WriteStateAsync("a", grain, New("Ann"));
        await _storage.WriteStateAsync("b", grain, New("Bob"));
        GrainState<Purse> read = new();
        await _storage.ReadStateAsync("a", grain, read);
        Assert.Equal("Ann", read.State?.Owner);
        Assert.True(read.RecordExists);
    }

    [Fact]
    public async Task Each_write_has_an_etag_of_its_own_and_reads_bring_it()
    {
        GrainId grain = NewGrain();
        GrainState<Purse> state = New("Привет, мир");
        var etags = new HashSet<string?>();
        for (int write = 0; write < 3; write++)
        {
            await _storage.WriteStateAsync(Name, grain, state);
            Assert.True(etags.Add(state.ETag));
            GrainState<Purse> read = new();
            await _storage.ReadStateAsync(Name, grain, read);
            Assert.Equal((state.ETag, state.State), (read.ETag, read.State));
        }
    }

    /// <summary>
    /// Two activations of one grain do all sequences of five steps. A write or clear holds exactly if nothing has
    /// changed since this activation looked or wrote last, and a refused one changes nothing.
    /// </summary>
    [Fact]
    public async Task Of_two_activations_only_the_one_that_knows_the_newest_state_writes()
    {
        string[] steps = ["read 0", "write 0", "clear 0", "write 1", "clear 1"];
        int count = (int)Math.Pow(steps.Length, 5);
        await Parallel.ForEachAsync(Enumerable.Range(0, count), async (number, _) =>
        {
            var sequence = new List<string>();
            for (int rest = number, step = 0; step < 5; step++, rest /= steps.Length)
            {
                sequence.Add(steps[rest % steps.Length]);
            }

            await RunAsync(sequence);
        });
    }

    private async Task RunAsync(List<string> sequence)
    {
        GrainId grain = NewGrain();
        GrainState<Purse>[] activations = [new() { State = new() }, new() { State = new() }];
        // What is stored, and what each activation believes to be: the number of the write, null for nothing.
        int? stored = null;
        int?[] known = [null, null];
        for (int step = 0; step < sequence.Count; step++)
        {
            string[] words = sequence[step].Split(' ');
            int who = words[1][0] - '0';
            GrainState<Purse> state = activations[who];
            if (words[0] == "read")
            {
                await _storage.ReadStateAsync(Name, grain, state);
                known[who] = stored;
                Assert.Equal((stored is not null, stored ?? 0), (state.RecordExists, state.State!.Coins));
                continue;
            }

            bool writes = words[0] == "write";
            state.State = new Purse { Coins = step };
            Task change = writes
                ? _storage.WriteStateAsync(Name, grain, state)
                : _storage.ClearStateAsync(Name, grain, state);
            if (known[who] != stored)
            {
                await Assert.ThrowsAsync<InconsistentStateException>(() => change);
                continue;
            }

            await change;
            known[who] = stored = writes ? step : null;
            Assert.Equal(writes, state.RecordExists);
            Assert.NotNull(state.State);
        }
    }

    private static GrainId NewGrain() => GrainId.Create("test", Guid.NewGuid().ToString("N"));

    private static GrainState<Purse> New(string owner) => new() { State = new() { Owner = owner } };
}
