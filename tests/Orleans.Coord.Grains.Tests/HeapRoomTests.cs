using Orleans.Coord.SiloHost.Clustered;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Orleans clients cannot fill the heap, whatever Orleans keeps of their calls.</summary>
public sealed class HeapRoomTests
{
    private const long Megabyte = 1 << 20;

    private readonly HeapRoom _room;
    private long _heapBytes;
    private long _nowMs;
    private int _collections;

    public HeapRoomTests() => _room = new(800 * Megabyte, () => _heapBytes, () => _collections++, () => _nowMs);

    [Fact]
    public void A_greedy_client_leaves_room_for_new_ones_and_those_leave_room_for_modest_ones()
    {
        HeapRoom.Account modest = _room.NewAccount();
        _nowMs += 100_000;
        HeapRoom.Account greedy = _room.NewAccount();
        Assert.InRange(Fill(() => greedy), 539, 541);
        Assert.InRange(Fill(_room.NewAccount), 589, 591);
        Assert.InRange(Fill(() => modest), 610, 640);
    }

    [Fact]
    public void Calls_count_while_Orleans_decodes_them()
    {
        (HeapRoom.Account first, HeapRoom.Account second) = (_room.NewAccount(), _room.NewAccount());
        Assert.True(_room.TryReserve(first, 400 * Megabyte));
        Assert.False(_room.TryReserve(second, 400 * Megabyte));
        _room.Release(first);
        Assert.True(_room.TryReserve(second, 400 * Megabyte));
    }

    [Fact]
    public void Waiting_calls_cause_one_collection_a_second_and_pass_when_the_garbage_is_gone()
    {
        HeapRoom.Account client = _room.NewAccount();
        for (_heapBytes = 700 * Megabyte; _nowMs < 3_000; _nowMs++)
        {
            Assert.False(_room.TryReserve(client, 1));
        }

        _heapBytes = 0;
        Assert.Equal((3, true), (_collections, _room.TryReserve(client, 1)));
    }

    [Theory]
    [InlineData(100, 100, 1)]
    [InlineData(100_000, 0, 0)]
    public async Task A_client_whose_calls_find_no_room_is_disconnected(int bytes, int wholeBytes, int heapBytes)
    {
        _heapBytes = 700 * Megabyte;
        string? reason = null;
        var intake = new CallIntake(new(0), _room, why => reason = why) { PatienceMs = 1 };
        Assert.False(await intake.AdmitAsync(bytes, wholeBytes, heapBytes));
        Assert.Contains("MaxCallHeapPercent", reason);
    }

    [Fact]
    public async Task The_end_of_a_connection_ends_its_wait()
    {
        _heapBytes = 700 * Megabyte;
        var intake = new CallIntake(new(0), _room, static why => Assert.Fail(why));
        Task<bool> admitted = intake.AdmitAsync(100, 100, 1).AsTask();
        intake.End();
        Assert.False(await admitted);
    }

    [Fact]
    public async Task While_the_silo_stops_nobody_waits_but_unfinished_calls_still_count()
    {
        List<string> reasons = [];
        CallIntake Connect() => new(new(Megabyte), _room, reasons.Add) { Stopping = new(canceled: true) };
        Assert.False(await Connect().AdmitAsync(100, 100, 700 * Megabyte));
        await Connect().AdmitAsync(2 * Megabyte, 0, 0);
        Assert.Contains("unfinished calls", Assert.Single(reasons));
    }

    // Returns the megabytes in the heap when a call finds no room.
    private long Fill(Func<HeapRoom.Account> caller)
    {
        while (caller() is var client && _room.TryReserve(client, Megabyte))
        {
            _heapBytes += Megabyte;
            _room.Release(client);
        }

        return _heapBytes / Megabyte;
    }
}
