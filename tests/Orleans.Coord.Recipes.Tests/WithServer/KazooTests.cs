using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes.Tests.WithServer;

/// <summary>Our lock and kazoo's at one path. Skipped where Debian's python3-kazoo is not installed.</summary>
public sealed class KazooTests : RecipeTest
{
    private const string Python = "/usr/bin/python3";

    [KazooFact]
    public async Task Kazoos_lock_and_ours_exclude_each_other()
    {
        const int Rounds = 40;
        await Client.EnsurePathAsync("/lock");
        using Process kazoo = StartKazoo("/inside", Rounds);
        Task<string> output = kazoo.StandardOutput.ReadToEndAsync();
        Task<string> errors = kazoo.StandardError.ReadToEndAsync();
        var mutex = new CoordLock(Client, "/lock");
        int visits = 0;
        // Goes on for as long as kazoo does, so that the two do contend.
        while (visits < Rounds || !kazoo.HasExited)
        {
            await using CoordHandle handle = await mutex.AcquireAsync().Soon();
            await Client.CreateAsync("/inside", mode: CreateMode.Ephemeral);
            await Client.DeleteAsync("/inside");
            visits++;
        }

        await kazoo.WaitForExitAsync().Soon();
        Assert.Equal("done\n", await output);
        Assert.Equal("", await errors);
        Assert.Equal(0, kazoo.ExitCode);
    }

    [KazooFact]
    public async Task A_waiter_of_kazoo_between_two_of_one_session_has_its_turn()
    {
        await Client.EnsurePathAsync("/lock");
        await Client.EnsurePathAsync("/visits");
        var mutex = new CoordLock(Client, "/lock");
        CoordHandle first = await mutex.AcquireAsync().Soon();
        using Process kazoo = StartKazoo("/visits/inside", rounds: 1);
        await ChildrenAsync("/lock", 2);
        Task<CoordHandle> waiting = mutex.AcquireAsync();
        await ChildrenAsync("/lock", 3);

        Task release = first.DisposeAsync().AsTask();
        await using CoordHandle last = await waiting.Soon();
        // kazoo has made its znode, and deleted it.
        Assert.Equal(2, (await Client.ExistsAsync("/visits"))!.Value.Cversion);
        await Task.WhenAll(release, kazoo.WaitForExitAsync()).Soon();
        Assert.Equal(0, kazoo.ExitCode);
    }

    private Process StartKazoo(string inside, int rounds) => Process.Start(new ProcessStartInfo(Python)
    {
        ArgumentList =
        {
            Path.Combine(AppContext.BaseDirectory, "kazoo_contender.py"), Server + Root, "/lock", inside, $"{rounds}",
        },
        RedirectStandardOutput = true,
        RedirectStandardError = true,
    })!;

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class KazooFactAttribute : ServerFactAttribute
    {
        public KazooFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
            : base(file, line)
        {
            if (!Directory.Exists("/usr/lib/python3/dist-packages/kazoo"))
            {
                Skip ??= "python3-kazoo is not installed";
            }
        }
    }
}
