using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Each Orleans client has its own share of the reads.</summary>
public sealed class ClientSharesTests
{
    private static readonly GrainId _deaf = GrainId.Create("sys.client", "deaf");
    private readonly ClientShares _shares = new(new CallMemory(1 << 20), new GrainRefusals());

    [Fact]
    public async Task A_client_that_does_not_read_gets_no_more_and_others_pass()
    {
        ZnodeValue first = Large();
        int next = await _shares.ServeAsync(Call(_deaf, first), isLong: false, 0);
        Assert.Equal(first.Data.Length, next);

        Task waiting = _shares.ServeAsync(Call(_deaf, Large()), isLong: false, next);
        await _shares.ServeAsync(Call(GrainId.Create("sys.client", "other"), Large()), isLong: false, next);
        await _shares.ServeAsync(Call(_deaf, Large()), isLong: true, next);
        Assert.False(waiting.IsCompleted);

        _shares.Written(first);
        await waiting;
    }

    [Fact]
    public async Task Calls_that_wait_for_a_dead_client_do_not_hold_up_a_stop()
    {
        using var stop = new CancellationTokenSource();
        _shares.Stopping = stop.Token;
        ZnodeValue first = Large();
        await _shares.ServeAsync(Call(_deaf, first), isLong: false, 0);
        IIncomingGrainCallContext call = Call(_deaf, Large());
        Task waiting = _shares.ServeAsync(call, isLong: false, 900_000);
        await stop.CancelAsync();
        await waiting;
        Assert.IsType<ZnodeException>(call.Response?.Exception);

        // The refused call has taken nothing from the share.
        _shares.Written(first);
        call = Call(_deaf, Large());
        await _shares.ServeAsync(call, isLong: false, 900_000);
        Assert.Null(call.Response?.Exception);
    }

    [Fact]
    public async Task A_read_that_waits_behind_a_dropped_answer_asks_for_a_collection()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var shares = new ClientShares(new CallMemory(0), new GrainRefusals()) { Collect = asked.SetResult };
        ZnodeValue first = Large();
        await shares.ServeAsync(Call(_deaf, first), isLong: false, 0);
        Task waiting = shares.ServeAsync(Call(_deaf, Large()), isLong: false, 900_000);
        Assert.Same(asked.Task, await Task.WhenAny(asked.Task, waiting));
        shares.Written(first);
        await waiting;
    }

    [Fact]
    public async Task Callers_in_this_process_need_no_connection()
    {
        foreach (GrainId caller in new[] { GrainId.Create("sys.client", "hosted-1"), GrainId.Create("app", "1") })
        {
            for (int i = 0; i < 5; i++)
            {
                await _shares.ServeAsync(Call(caller, Large()), isLong: false, 900_000);
            }
        }
    }

    [Fact]
    public async Task An_answer_that_Orleans_dropped_no_longer_counts()
    {
        ServeAndForget();
        Task waiting = _shares.ServeAsync(Call(_deaf, Large()), isLong: false, 900_000);
        GC.Collect();
        GC.WaitForPendingFinalizers();
        await waiting;
    }

    [Fact]
    public async Task A_client_is_refused_if_the_silo_keeps_too_many_calls()
    {
        await _shares.ServeAsync(Call(_deaf, Large()), isLong: false, 900_000);
        IIncomingGrainCallContext last = Call(_deaf, Large());
        for (int i = 0; i < 300 && last.Response is null; i++)
        {
            last = Call(_deaf, Large());
            _ = _shares.ServeAsync(last, isLong: false, 900_000);
        }

        Assert.Equal(CoordErrorCode.ThrottledOp, Assert.IsType<ZnodeException>(last.Response!.Exception).Code);
    }

    [Fact]
    public async Task Large_writes_of_one_client_neither_delay_nor_keep_out_those_of_another()
    {
        var memory = new CallMemory(20 << 20);
        var refusals = new GrainRefusals();
        var shares = new ClientShares(memory, refusals);
        var done = new TaskCompletionSource();
        IIncomingGrainCallContext[] flood = [.. Enumerable.Range(0, 30).Select(_ => LargeWrite(done.Task))];
        Task[] served = [.. flood.Select(shares.ServeAsync)];

        IIncomingGrainCallContext other = LargeWrite(Task.CompletedTask);
        ((FakeCall)other).Source = GrainId.Create("sys.client", "other");
        await shares.ServeAsync(other);

        Assert.True(((FakeCall)other).HasRun);
        Assert.Single(flood, call => ((FakeCall)call).HasRun);
        Assert.False(memory.IsOver);
        Assert.Equal(CoordErrorCode.ThrottledOp, Assert.IsType<ZnodeException>(flood[^1].Response!.Exception).Code);
        Assert.Equal(flood.Count(static call => call.Response?.Exception is not null), refusals.Count);
        done.SetResult();
        await Task.WhenAll(served);
        Assert.All(flood, call => Assert.Equal(call.Response is null, ((FakeCall)call).HasRun));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(20, 100_000)]
    public async Task A_flood_leaves_room_for_another_clients_calls_to_run_and_to_wait(int clients, int bytes)
    {
        var memory = new CallMemory(32 << 20);
        var shares = new ClientShares(memory, new GrainRefusals());
        var done = new TaskCompletionSource();
        byte[] data = new byte[bytes];
        List<Task> served = [];
        for (int i = 0; i < 10_000; i++)
        {
            FakeCall call = Write(done.Task, data);
            call.Source = GrainId.Create("sys.client", $"flood-{i % clients}");
            served.Add(shares.ServeAsync((IIncomingGrainCallContext)call));
            // The silo's connection counts at least this for a call that runs.
            memory.Add(call.HasRun ? 4096 : 0);
        }

        FakeCall[] others = [.. Enumerable.Range(0, 10).Select(_ => Write(done.Task, 1))];
        served.AddRange(others.Select(call => shares.ServeAloneAsync((IIncomingGrainCallContext)call)));
        Assert.False(memory.IsOver);
        FakeCall small = Write(done.Task, 1);
        served.Add(shares.ServeAsync((IIncomingGrainCallContext)small));
        Assert.True(small.HasRun);
        done.SetResult();
        await Task.WhenAll(served);
        Assert.All(others, call => Assert.True(call.HasRun));
    }

    [Fact]
    public async Task A_large_list_counts_like_large_data()
    {
        var done = new TaskCompletionSource();
        Acl[] list = [new(Permissions.All, "digest", new string('x', 600_000))];
        FakeCall[] calls = [Write(done.Task, Array.Empty<byte>(), list), Write(done.Task, Array.Empty<byte>(), list)];
        Task[] served = [.. calls.Select(call => _shares.ServeAsync((IIncomingGrainCallContext)call))];
        Assert.Equal([true, false], calls.Select(call => call.HasRun));
        done.SetResult();
        await Task.WhenAll(served);
    }

    [Fact]
    public async Task A_request_context_counts_like_data()
    {
        var done = new TaskCompletionSource();
        RequestContext.Set("baggage", new string('x', 20_000));
        FakeCall[] calls = [.. Enumerable.Range(0, 30).Select(_ => Write(done.Task, 1))];
        Task[] served = [.. calls.Select(call => _shares.ServeAsync((IIncomingGrainCallContext)call))];
        Assert.Equal(26, calls.Count(call => call.HasRun));
        done.SetResult();
        await Task.WhenAll(served);
    }

    [Fact]
    public async Task A_client_deletes_one_subtree_at_a_time_and_may_queue_many()
    {
        var done = new TaskCompletionSource();
        FakeCall[] calls = [.. Enumerable.Range(0, 50).Select(_ => Write(done.Task, 1))];
        Task[] served = [.. calls.Select(call => _shares.ServeAloneAsync((IIncomingGrainCallContext)call))];
        Assert.Single(calls, call => call.HasRun);
        done.SetResult();
        await Task.WhenAll(served);
        Assert.All(calls, call => Assert.True(call.HasRun));
    }

    // A method of its own, so that no register still refers to the answer.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void ServeAndForget() =>
        Assert.True(_shares.ServeAsync(Call(_deaf, Large()), isLong: false, 0).IsCompletedSuccessfully);

    private static ZnodeValue Large() => new(new byte[900_000], default, 1);

    private static IIncomingGrainCallContext Call(GrainId source, ZnodeValue answer)
    {
        IIncomingGrainCallContext call = DispatchProxy.Create<IIncomingGrainCallContext, FakeCall>();
        ((FakeCall)call).Source = source;
        ((FakeCall)call).Answer = answer;
        return call;
    }

    private static IIncomingGrainCallContext LargeWrite(Task work) =>
        (IIncomingGrainCallContext)Write(work, Large().Data);

    private static FakeCall Write(Task work, params object[] arguments)
    {
        var call = (FakeCall)DispatchProxy.Create<IIncomingGrainCallContext, FakeCall>();
        (call.Source, call.Work, call.Arguments) = (_deaf, work, arguments);
        return call;
    }

#pragma warning disable CA1852 // A proxy derives from it.
    private class FakeCall : DispatchProxy
    {
        private object? _response;

        public GrainId Source { get; set; }

        public ZnodeValue? Answer { get; set; }

        public object[] Arguments { get; set; } = [];

        public Task Work { get; set; } = Task.CompletedTask;

        public bool HasRun { get; private set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            switch (targetMethod!.Name)
            {
                case "get_SourceId":
                    return Source;
                case "get_TargetId":
                    return GrainId.Create("znode", "/a");
                case "get_Result":
                    return Answer;
                case "get_Response":
                    return _response;
                case "set_Response":
                    _response = args![0];
                    return null;
                case "get_Request":
                    IInvokable request = Create<IInvokable, FakeCall>();
                    ((FakeCall)request).Arguments = Arguments;
                    return request;
                case nameof(IInvokable.GetArgumentCount):
                    return Arguments.Length;
                case nameof(IInvokable.GetArgument):
                    return Arguments[(int)args![0]!];
                default:
                    HasRun = true;
                    return Work;
            }
        }
    }
#pragma warning restore CA1852
}
