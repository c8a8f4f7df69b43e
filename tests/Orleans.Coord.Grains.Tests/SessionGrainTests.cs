using Orleans.Coord.Client;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Connections through grains, frame by frame.</summary>
[Collection(nameof(TestGrid))]
public sealed class SessionGrainTests(TestGrid grid)
{
    [Fact]
    public async Task A_batch_that_comes_twice_is_executed_once()
    {
        ISessionGrain grain = NewGrain();
        await grain.SendAsync(1, 0, ConnectFrame());
        await grain.SendAsync(2, 0, CreateFrame(1, "/twice-"));
        await grain.SendAsync(2, 0, CreateFrame(1, "/twice-"));
        await grain.SendAsync(3, 0, CreateFrame(2, "/twice-"));
        List<byte[]> frames = await ReadFramesAsync(grain, 0, 3);
        Assert.Equal("/twice-0000000000"[..7], PathOf(frames[1])[..7]);
        Assert.Equal(NumberOf(frames[1]) + 1, NumberOf(frames[2]));
        await grain.CloseAsync();
    }

    [Fact]
    public async Task Whoever_lists_the_grains_cannot_use_the_connection_of_another_client()
    {
        async Task<GrainId[]> ListAsync() =>
        [
            .. (await grid.Client.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics())
                .Where(static one => one.GrainType.Contains("SessionGrain", StringComparison.Ordinal))
                .Select(static one => one.GrainId),
        ];
        GrainId[] before = await ListAsync();
        await using CoordClient victim = Factory(0).NewCoordClient(TestGrid.Patient);
        await victim.ExistsAsync("/").Soon();
        // A late call of an earlier test's client may wake that client's grain too.
        var refusals = new List<string?>();
        foreach (GrainId listed in (await ListAsync()).Except(before))
        {
            ISessionGrain stolen = Factory(0).GetGrain<ISessionGrain>(listed);
            refusals.Add((await Record.ExceptionAsync(() => stolen.SendAsync(2, 0, CreateFrame(1, "/x"))))?.Message);
            refusals.Add((await Record.ExceptionAsync(() => ReadFramesAsync(stolen, 0, 1)))?.Message);
            refusals.Add((await Record.ExceptionAsync(stolen.CloseAsync))?.Message);
        }

        Assert.InRange(refusals.Count(static why => why?.Contains("another client") == true), 3, refusals.Count);
    }

    [Fact]
    public async Task Only_a_silo_may_name_the_identities_of_a_socket()
    {
        ReplicaRefusedException refusal = await Assert.ThrowsAsync<ReplicaRefusedException>(
            () => SessionLink.To(grid.Client, null).OpenAsync(new(0, "127.0.0.1:1", [("x509", "CN=a")]), default));
        Assert.Contains("Only silos", refusal.Message);
    }

    [Fact]
    public async Task A_batch_that_does_not_follow_is_refused()
    {
        ISessionGrain grain = NewGrain();
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => grain.SendAsync(2, 0, CreateFrame(1, "/never")));
        await grain.SendAsync(1, 0, ConnectFrame());
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => grain.SendAsync(3, 0, CreateFrame(1, "/never")));
    }

    [Fact]
    public async Task A_connection_whose_grain_lives_twice_goes_on_at_the_first_one_only()
    {
        var key = Guid.NewGuid();
        ISessionGrain here = Factory(0).GetGrain<ISessionGrain>(key);
        ISessionGrain there = Factory(1).GetGrain<ISessionGrain>(key);
        await here.SendAsync(1, 0, ConnectFrame());
        await ReadFramesAsync(here, 0, 1);
        // Nothing keeps Orleans from running the grain at the other silo too: the directory agrees with everything.
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => there.SendAsync(2, 1, CreateFrame(1, "/double-")));
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => ReadFramesAsync(there, 1, 1));
        await here.SendAsync(2, 1, CreateFrame(1, "/double-"));
        Assert.Single(await ReadFramesAsync(here, 1, 1));
        await here.CloseAsync();
        await there.CloseAsync();
    }

    [Fact]
    public async Task What_is_not_whole_frames_is_refused()
    {
        ISessionGrain grain = NewGrain();
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => grain.SendAsync(1, 0, ConnectFrame()[..^1]));
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => grain.SendAsync(1, 0, []));
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => grain.SendAsync(1, 0, null!));
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => grain.SendAsync(1, 0, CreateFrame(1, "/x")[..12]));
    }

    [Fact]
    public async Task A_connect_request_cannot_make_the_silo_keep_a_long_password() =>
        await Assert.ThrowsAsync<ReplicaRefusedException>(
            () => NewGrain().SendAsync(1, 0, ConnectFrame(password: new byte[100_000])));

    [Fact]
    public async Task The_output_can_be_read_again_from_any_number_not_confirmed()
    {
        ISessionGrain grain = NewGrain();
        await grain.SendAsync(1, 0, ConnectFrame());
        await ReadFramesAsync(grain, 0, 1);
        await grain.SendAsync(2, 0, CreateFrame(1, "/again-"));
        byte[] first = Assert.Single(await ReadFramesAsync(grain, 1, 1));
        Assert.Equal(first, Assert.Single(await ReadFramesAsync(grain, 1, 1)));
        await grain.SendAsync(3, 2, CreateFrame(2, "/again-"));
        Assert.Equal(NumberOf(first) + 1, NumberOf(Assert.Single(await ReadFramesAsync(grain, 1, 1))));
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => ReadFramesAsync(grain, 4, 1));
        await grain.CloseAsync();
    }

    [Fact]
    public async Task An_answer_carries_the_reply_also_when_the_call_is_repeated_and_the_stream_leaves_it_out()
    {
        ISessionGrain grain = NewGrain();
        (long batch, SessionOutput carried) = await CarryAsync(grain);
        Assert.Equal(batch, carried.Number);
        Assert.Equal(carried.Frames, (await grain.SendAsync(batch, batch - 1, ExistsFrame(), true)).Frames);

        // The caller has not confirmed that output, so the next one must not overtake it.
        Assert.Empty((await grain.SendAsync(batch + 1, batch - 1, ExistsFrame(), true)).Frames);
        Assert.Equal(batch + 1, (await grain.ReceiveAsync(0).FirstAsync(one => one.Frames.Length > 0)).Number);
        await grain.CloseAsync();
    }

    [Fact]
    public async Task The_stream_shows_signs_of_life_while_answers_carry_all_outputs()
    {
        ISessionGrain grain = NewGrain();
        long batch = (await CarryAsync(grain)).Batch;
        Task sign = grain.ReceiveAsync(batch).FirstAsync(static one => one.Frames.Length == 0).AsTask();

        await Eventually.TrueAsync(
            async () =>
            {
                batch = (await CarryAsync(grain, batch)).Batch;
                return sign.IsCompletedSuccessfully;
            },
            "a sign of life");
        await grain.CloseAsync();
    }

    [Fact]
    public async Task A_large_reply_goes_through_the_stream()
    {
        await using CoordClient writer = await grid.ConnectAsync(0);
        await writer.CreateAsync("/too-large-to-carry", new byte[100_000]);
        ISessionGrain grain = NewGrain();
        long batch = (await CarryAsync(grain)).Batch;

        byte[] read = ReadFrame(OpCode.GetData, "/too-large-to-carry");
        Assert.Empty((await grain.SendAsync(batch + 1, batch, read, wantsOutput: true)).Frames);

        Assert.InRange(Assert.Single(await ReadFramesAsync(grain, batch, 1)).Length, 100_000, 101_000);
        await grain.CloseAsync();
    }

    [Fact]
    public async Task A_stream_that_ends_names_a_last_output_that_an_answer_carries()
    {
        ISessionGrain grain = NewGrain();
        await grain.SendAsync(1, 0, ConnectFrame());
        var welcome = new Welcome(Assert.Single(await ReadFramesAsync(grain, 0, 1)));
        SessionOutput carried = (await CarryAsync(grain, batch: 1)).Output;
        ISessionGrain second = NewGrain();
        await second.SendAsync(1, 0, ConnectFrame(welcome.SessionId, welcome.Password));

        SessionOutput last = await grain.ReceiveAsync(1).LastAsync();

        Assert.Equal((carried.Number, 0), (last.Number, last.Frames.Length));
        await second.CloseAsync();
    }

    [Fact]
    public async Task A_session_that_moves_to_another_grain_ends_the_first_ones_stream()
    {
        ISessionGrain first = NewGrain();
        await first.SendAsync(1, 0, ConnectFrame());
        var welcome = new Welcome(Assert.Single(await ReadFramesAsync(first, 0, 1)));
        ISessionGrain second = NewGrain();
        await second.SendAsync(1, 0, ConnectFrame(welcome.SessionId, welcome.Password));
        var again = new Welcome(Assert.Single(await ReadFramesAsync(second, 0, 1)));
        Assert.Equal(welcome.SessionId, again.SessionId);
        await foreach (SessionOutput output in first.ReceiveAsync(1))
        {
            Assert.Empty(output.Frames);
        }

        await second.CloseAsync();
    }

    // All through one silo's factory, so that both grains of a session are served by one replica.
    private ISessionGrain NewGrain() => Factory(0).GetGrain<ISessionGrain>(Guid.NewGuid());

    private IGrainFactory Factory(int silo) => (IGrainFactory)grid.Silo(silo).GetService(typeof(IGrainFactory))!;

    // On a busy machine a reply may be too late for its answer. Each batch has one output, so their numbers agree.
    private static async Task<(long Batch, SessionOutput Output)> CarryAsync(ISessionGrain grain, long batch = 0)
    {
        SessionOutput output = default;
        await Eventually.TrueAsync(
            async () =>
            {
                bool isFirst = ++batch == 1;
                output = await grain.SendAsync(batch, batch - 1, isFirst ? ConnectFrame() : ExistsFrame(), !isFirst);
                return output.Frames.Length > 0 || (await ReadFramesAsync(grain, batch - 1, 1)).Count == 0;
            },
            "an answer with a reply");
        return (batch, output);
    }

    private static async Task<List<byte[]>> ReadFramesAsync(ISessionGrain grain, long after, int count)
    {
        List<byte[]> frames = [];
        using var limit = new CancellationTokenSource(Eventually.Patience);
        await foreach (SessionOutput output in grain.ReceiveAsync(after, limit.Token))
        {
            ReadOnlyMemory<byte> rest = output.Frames;
            while (!rest.IsEmpty)
            {
                int length = new JuteReader(rest.Span).ReadInt();
                frames.Add(rest.Slice(4, length).ToArray());
                rest = rest[(4 + length)..];
            }

            if (frames.Count >= count)
            {
                break;
            }
        }

        return frames;
    }

    private static byte[] ConnectFrame(long session = 0, byte[]? password = null) => Frame(writer =>
    {
        writer.WriteInt(0);
        writer.WriteLong(0);
        writer.WriteInt(40_000);
        writer.WriteLong(session);
        writer.WriteBuffer(password ?? new byte[16]);
    });

    private static byte[] CreateFrame(int xid, string prefix) => Frame(writer =>
    {
        writer.WriteInt(xid);
        writer.WriteInt((int)OpCode.Create);
        writer.WriteString(prefix);
        writer.WriteBuffer([]);
        writer.WriteInt(1);
        writer.WriteInt((int)Permissions.All);
        writer.WriteString("world");
        writer.WriteString("anyone");
        writer.WriteInt(2);
    });

    private static byte[] ExistsFrame() => ReadFrame(OpCode.Exists, "/");

    private static byte[] ReadFrame(OpCode code, string path) => Frame(writer =>
    {
        writer.WriteInt(1);
        writer.WriteInt((int)code);
        writer.WriteString(path);
        writer.WriteBool(false);
    });

    private static byte[] Frame(Action<JuteWriter> body)
    {
        var writer = new JuteWriter();
        writer.WriteInt(0);
        body(writer);
        writer.PatchInt(0, writer.Length - sizeof(int));
        return writer.Written.ToArray();
    }

    private static string PathOf(byte[] reply)
    {
        var reader = new JuteReader(reply);
        reader.ReadInt();
        reader.ReadLong();
        Assert.Equal(0, reader.ReadInt());
        return System.Text.Encoding.UTF8.GetString(reader.ReadString());
    }

    private static int NumberOf(byte[] reply) =>
        int.Parse(PathOf(reply)[^10..], System.Globalization.CultureInfo.InvariantCulture);

    private sealed record Welcome
    {
        public Welcome(byte[] frame)
        {
            var reader = new JuteReader(frame);
            reader.ReadInt();
            Assert.NotEqual(0, reader.ReadInt());
            SessionId = reader.ReadLong();
            Password = reader.ReadBuffer().ToArray();
        }

        public long SessionId { get; }

        public byte[] Password { get; }
    }
}
