using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Links;
using Orleans.Runtime;

namespace Orleans.Coord.Grains.Tests;

/// <summary>A group whose members talk through grains, under Orleans' own test cluster.</summary>
[Collection(nameof(TestGrid))]
public sealed class ReplicaGrainTests(TestGrid grid)
{
    private static long First => TestMember.KeyOf(1);

    private IGrainFactory Grains => (IGrainFactory)grid.Silo(1).GetService(typeof(IGrainFactory))!;

    [Fact]
    public async Task An_Orleans_client_cannot_speak_as_a_member()
    {
        var refusal = await Assert.ThrowsAsync<ReplicaRefusedException>(
            () => GreetAsync(grid.Client.GetGrain<INamespaceReplicaGrain>(First), 202, 1));
        Assert.StartsWith("Only silos", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(new ReplicaId(202), grid.Members[0].Admitted.Keys);
    }

    [Theory]
    [InlineData("001", 0)]
    [InlineData("1", 1)]
    public async Task Another_spelling_or_hash_of_a_replicas_key_makes_no_second_grain(string spelling, int forgery)
    {
        GrainType type = Grains.GetGrain<INamespaceReplicaGrain>(First).GetGrainId().Type;
        IdSpan honest = IdSpan.Create(spelling);
        var grain = new GrainId(type, IdSpan.UnsafeCreate(honest.AsSpan().ToArray(), honest.GetHashCode() + forgery));
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(
            () => GreetAsync(grid.Client.GetGrain<INamespaceReplicaGrain>(grain), 200, 1));
        Assert.Contains("is not a replica", refusal.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task An_id_that_no_other_member_can_have_is_refused_and_not_remembered(byte from)
    {
        await Assert.ThrowsAsync<ReplicaRefusedException>(() => GreetAsync(First, from, 1));
        Assert.DoesNotContain(new ReplicaId(from), grid.Members[0].Admitted.Keys);
    }

    [Fact]
    public async Task What_is_written_at_one_silo_is_read_at_the_others_after_a_sync()
    {
        await using CoordClient writer = await grid.ConnectAsync(0);
        await writer.CreateAsync("/everywhere", "x"u8.ToArray());
        for (int i = 1; i < grid.Members.Count; i++)
        {
            await using CoordClient reader = await grid.ConnectAsync(i);
            await reader.SyncAsync("/everywhere");
            Assert.Equal("x", Encoding.UTF8.GetString((await reader.GetAsync("/everywhere")).Data.Span));
        }
    }

    [Fact]
    public async Task Writes_of_many_sessions_at_all_silos_come_through_in_order()
    {
        CoordClient[] clients = await Task.WhenAll(Enumerable.Range(0, 6).Select(i => grid.ConnectAsync(i % 3)));
        await clients[0].CreateAsync("/many", default);
        await Task.WhenAll(clients.Select(async (client, i) =>
        {
            Task[] writes = [.. Enumerable.Range(0, 100).Select(
                _ => client.CreateAsync($"/many/{i}-", default, CreateMode.PersistentSequential))];
            await Task.WhenAll(writes);
        }));
        await clients[5].SyncAsync("/many");
        Assert.Equal(600, (await clients[5].GetChildrenAsync("/many")).Names.Count);
        foreach (CoordClient client in clients)
        {
            await client.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_reply_carries_the_acknowledgement_and_the_news_of_a_commit_gets_no_reply()
    {
        (int carried, int told) = (0, 0);
        await WriteUntilAsync(() => carried > 0 && told > 0, async call =>
        {
            await call.Invoke();
            Interlocked.Add(ref carried, call.Result is byte[] ? 1 : 0);
            Interlocked.Add(ref told, call.MethodName == nameof(INamespaceReplicaGrain.TellAsync) ? 1 : 0);
        });
    }

    [Fact]
    public async Task An_acknowledgement_of_data_that_were_not_admitted_is_dropped_and_the_write_goes_on()
    {
        Task<long[]> CountAsync() => Task.WhenAll(
            grid.Members.Select(static member => member.Replica.AskAsync(static one => one.UntrueMessages)));
        long[] before = await CountAsync();
        int forged = 0;
        await WriteUntilAsync(() => forged >= 4, async call =>
        {
            await call.Invoke();
            if (call.Result is byte[])
            {
                // Another run, and bytes that the leader would count if it took them.
                call.Result = new byte[] { 0, 0, 0, 0, 0, 0, 0, 7, 255, 255, 255, 255 };
                Interlocked.Increment(ref forged);
            }
        });
        Assert.Equal(before, await CountAsync());
    }

    [Fact]
    public async Task A_call_to_a_replica_reaches_the_silo_that_owns_it()
    {
        foreach (TestMember member in grid.Members)
        {
            ulong mark = 1_000UL + member.Id.Value;
            await GreetAsync(TestMember.KeyOf(member.Id.Value), 200, mark);
            Assert.Equal(mark, member.Admitted[new ReplicaId(200)]);
        }
    }

    [Fact]
    public async Task A_replica_whose_grain_is_made_to_live_twice_is_the_one_that_owns_its_data()
    {
        long firstAtThird = TestMember.KeyOf(1, silo: 3);
        var refusal = await Assert.ThrowsAsync<ReplicaRefusedException>(() => GreetAsync(firstAtThird, 201, 7));
        Assert.Contains("Replica 1 does not run on this silo", refusal.Message, StringComparison.Ordinal);
        await GreetAsync(First, 201, 8);
        Assert.Equal(8UL, grid.Members[0].Admitted[new ReplicaId(201)]);
        Assert.DoesNotContain(new ReplicaId(201), grid.Members[2].Admitted.Keys);
    }

    [Fact]
    public async Task Each_damaged_batch_of_envelopes_is_counted()
    {
        // The length is incomplete, too long for what follows, zero or negative.
        byte[][] batches = [[0], [0, 0, 0], [0, 0, 0, 200, 1, 2], [0, 0, 0, 0], [255, 255, 255, 255, 1]];
        long before = await UntrueAsync();
        int sent = 0;
        foreach (byte[] batch in batches)
        {
            await AnsweredAsync(() =>
            {
                sent++;
                return Grains.GetGrain<INamespaceReplicaGrain>(First).ReceiveAsync(203, 9, 1, 0, 0, batch);
            });
        }

        Assert.InRange(await UntrueAsync() - before, batches.Length, sent);
    }

    [Fact]
    public async Task Random_damage_to_a_batch_of_envelopes_fails_no_call_and_stops_no_replica()
    {
        var random = new SplitMix64(13);
        byte[] whole = [0, 0, 0, 3, 1, 3, 1, 0, 0, 0, 2, 2, 3, 0, 0, 0, 1, 1];
        long before = await UntrueAsync();
        for (int round = 0; round < 300; round++)
        {
            byte[] batch = Corpus.Damage(random, whole);
            await AnsweredAsync(
                () => Grains.GetGrain<INamespaceReplicaGrain>(First).ReceiveAsync(204, 9, 1, 0, 0, batch));
        }

        Assert.True(await UntrueAsync() > before);
    }

    [Fact]
    public void A_link_counts_each_envelope_that_it_has_no_room_for()
    {
        var links = new GrainPeerTransport(new ReplicaId(205), NullLoggerFactory.Instance);
        links.Start(grid.Silo(1), new(1, 1, 1, 0), grid.Members[0].Replicas.Own);
        byte[] envelope = GC.AllocateUninitializedArray<byte>(CoordLimits.MaxGrainQueueBytes + 1);
        links.Send(new ReplicaId(206), envelope);
        links.Send(new ReplicaId(206), envelope);
        links.Stop();
        Assert.Equal(2, links.Drops);
    }

    [Fact]
    public async Task A_call_to_a_replica_that_no_silo_owns_fails() =>
        await Assert.ThrowsAsync<SiloUnavailableException>(() => GreetAsync(TestMember.KeyOf(77), 1, 1));

    [Fact]
    public async Task A_replica_has_no_further_grains_under_longer_keys()
    {
        GrainType type = Grains.GetGrain<INamespaceReplicaGrain>(First).GetGrainId().Type;
        var longer = GrainId.Create(type, GrainIdKeyExtensions.CreateIntegerKey(First, "more"));
        await Assert.ThrowsAsync<ArgumentException>(
            () => GreetAsync(Grains.GetGrain<INamespaceReplicaGrain>(longer), 200, 1));
    }

    [Fact]
    public async Task Another_data_directory_under_a_known_id_is_refused()
    {
        grid.Members[0].Refused.Add(new ReplicaId(99));
        var refusal = await Assert.ThrowsAsync<ReplicaRefusedException>(() => GreetAsync(First, 99, 5));
        Assert.Contains("replica 99", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_member_presents_the_incarnation_of_its_data()
    {
        foreach (TestMember member in grid.Members)
        {
            // Followers need not talk to each other.
            TestMember[] heard = [.. grid.Members.Where(other => member.Admitted.ContainsKey(other.Id))];
            Assert.NotEmpty(heard);
            Assert.All(heard, other => Assert.Equal(other.Incarnation, member.Admitted[other.Id]));
        }
    }

    // These calls time out after 2 s, which a busy machine can exceed. Members repeat them too.
    private static Task AnsweredAsync(Func<Task> call) => Eventually.TrueAsync(
        async () =>
        {
            try
            {
                await call();
                return true;
            }
            catch (TimeoutException)
            {
                return false;
            }
        },
        "an answer");

    private async Task WriteUntilAsync(Func<bool> isDone, Func<IIncomingGrainCallContext, Task> filter)
    {
        await using CoordClient writer = await grid.ConnectAsync(0);
        grid.OnCall = call => call.Grain is ReplicaGrain ? filter(call) : call.Invoke();
        try
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    await writer.CreateAsync("/small-", default, CreateMode.EphemeralSequential);
                    return isDone();
                },
                "the calls between the members");
        }
        finally
        {
            grid.OnCall = null;
        }
    }

    private Task<long> UntrueAsync() => grid.Members[0].Replica.AskAsync(static replica => replica.UntrueMessages);

    private Task GreetAsync(long key, byte from, ulong incarnation) =>
        GreetAsync(Grains.GetGrain<INamespaceReplicaGrain>(key), from, incarnation);

    private static Task GreetAsync(INamespaceReplicaGrain grain, byte from, ulong incarnation) =>
        AnsweredAsync(() => grain.ReceiveAsync(from, incarnation, 1, 0, 0, []));
}
