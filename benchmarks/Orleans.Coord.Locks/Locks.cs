using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kahuna;
using Kahuna.Shared.Locks;
using Medallion.Threading.Postgres;
using Medallion.Threading.Redis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using StackExchange.Redis;
using V3Lockpb;

namespace Orleans.Coord.Locks;

/// <summary>Takes the lock; disposing what it returns gives it back.</summary>
internal delegate ValueTask<IAsyncDisposable> Acquire();

/// <summary>Makes one caller's lock with a name.</summary>
internal delegate Acquire Contender(string name);

/// <summary>Each library's lock as its documentation uses it, all contenders on one client.</summary>
internal static class Locks
{
    // As long as the SDK's session time-out.
    private const int LeaseSeconds = 10;

    /// <summary>Connects; what it returns makes a contender.</summary>
    public static Task<Func<Task<Contender>>> OpenAsync(string kind, string address) => kind switch
    {
        "coord" => CoordAsync(address, inBackground: false),
        "coord-background" => CoordAsync(address, inBackground: true),
        "replica" => ReplicaAsync(address),
        "floor" => FloorAsync(address),
        "orleans" => OrleansAsync(),
        "postgres" => Task.FromResult(Postgres(address)),
        "redis" => RedisAsync(address),
        "etcd" => Task.FromResult(Etcd(address)),
        "kahuna" => KahunaAsync(address),
        _ when kind.StartsWith("pay-", StringComparison.Ordinal) => PaymentsAsync(kind, address),
        _ => throw new ArgumentException($"There is no lock '{kind}'", nameof(kind)),
    };

    /// <summary>Makes this process a replica, with the key and the TLS that it has in production.</summary>
    public static async Task<CoordDataSource> StartReplicaAsync(string database)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddCoordPostgres(database, static coord => coord.Address = "127.0.0.1");
        IHost host = builder.Build();
        await host.StartAsync().ConfigureAwait(false);
        return host.Services.GetRequiredService<CoordDataSource>();
    }

    private static async Task<Func<Task<Contender>>> CoordAsync(string address, bool inBackground)
    {
        CoordClient client = await CoordClient.ConnectAsync(address).ConfigureAwait(false);
        return Alike(name =>
        {
            var mutex = new CoordLock(client, "/" + name, new() { ReleaseInBackground = inBackground });
            return async () => await mutex.AcquireAsync().ConfigureAwait(false);
        });
    }

    private static async Task<Func<Task<Contender>>> PaymentsAsync(string kind, string address) =>
        Alike(await Payments.OpenAsync(kind, address).ConfigureAwait(false));

    private static async Task<Func<Task<Contender>>> ReplicaAsync(string database)
    {
        CoordDataSource coord = await StartReplicaAsync(database).ConfigureAwait(false);
        return Alike(name =>
        {
            CoordLock mutex = coord.CreateLock("/" + name);
            return async () => await mutex.AcquireAsync().ConfigureAwait(false);
        });
    }

    // No lock: it shows how long a silo takes to start without us.
    private static async Task<Func<Task<Contender>>> OrleansAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(static silo => silo.UseLocalhostClustering(gatewayPort: 0)
            // Orleans would find our grains beside this program.
            .Services.PostConfigure<Configuration.GrainTypeOptions>(static types => types.Classes.RemoveWhere(
                static type => type.FullName!.StartsWith("Orleans.Coord", StringComparison.Ordinal))));
        IHost host = builder.Build();
        await host.StartAsync().ConfigureAwait(false);
        return Alike(_ => () => new((IAsyncDisposable)host));
    }

    // The least that a durable lock in PostgreSQL costs: two conditional updates of one small row.
    private static async Task<Func<Task<Contender>>> FloorAsync(string address)
    {
        var database = NpgsqlDataSource.Create($"{address};Max Auto Prepare=4;No Reset On Close=true");
        await using NpgsqlCommand create = database.CreateCommand(
            "DROP TABLE IF EXISTS floor; CREATE TABLE floor (name text PRIMARY KEY, held boolean); "
            + "INSERT INTO floor SELECT 'own' || n, false FROM generate_series(0, 63) AS n");
        await create.ExecuteNonQueryAsync().ConfigureAwait(false);
        return Alike(name => new FloorHandle(database, name).AcquireAsync);
    }

    private static Func<Task<Contender>> Postgres(string address) => Alike(name =>
    {
        var mutex = new PostgresDistributedLock(new PostgresAdvisoryLockKey(name, allowHashing: true), address);
        return async () => await mutex.AcquireAsync().ConfigureAwait(false);
    });

    private static async Task<Func<Task<Contender>>> RedisAsync(string address)
    {
        ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(address).ConfigureAwait(false);
        return Alike(name =>
        {
            var mutex = new RedisDistributedLock(name, redis.GetDatabase());
            return async () => await mutex.AcquireAsync().ConfigureAwait(false);
        });
    }

    private static Func<Task<Contender>> Alike(Contender contender) => () => Task.FromResult(contender);

    private static Func<Task<Contender>> Etcd(string address)
    {
        var client = new EtcdClient(
            address, configureChannelOptions: static channel => channel.Credentials = ChannelCredentials.Insecure);
        return async () =>
        {
            // The lock's key is made of the lease: each contender has its own.
            LeaseGrantResponse lease =
                await client.LeaseGrantAsync(new LeaseGrantRequest { TTL = LeaseSeconds }).ConfigureAwait(false);
            _ = client.LeaseKeepAlive(lease.ID, CancellationToken.None);
            return name =>
            {
                var request = new LockRequest { Name = ByteString.CopyFromUtf8(name), Lease = lease.ID };
                return async () => new EtcdHandle(client, (await client.LockAsync(request).ConfigureAwait(false)).Key);
            };
        };
    }

    // One embedded node, which syncs its log. It has no line of waiters, so contenders ask again every millisecond.
    private static async Task<Func<Task<Contender>>> KahunaAsync(string folder)
    {
        var node = new EmbeddedKahunaNode(
            new EmbeddedKahunaOptions
            {
                Storage = "rocksdb",
                StoragePath = Directory.CreateDirectory(Path.Combine(folder, "data")).FullName,
                WalStorage = "rocksdb",
                WalPath = Directory.CreateDirectory(Path.Combine(folder, "wal")).FullName,
            },
            NullLoggerFactory.Instance);
        await node.StartAsync(CancellationToken.None).ConfigureAwait(false);
        await node.WaitForLeaderForKeyAsync("race", CancellationToken.None).ConfigureAwait(false);
        return Alike(name => new KahunaHandle(node.Kahuna, name).AcquireAsync);
    }

    private sealed class KahunaHandle(IKahuna kahuna, string name) : IAsyncDisposable
    {
        private readonly byte[] _owner = Guid.NewGuid().ToByteArray();

        public async ValueTask<IAsyncDisposable> AcquireAsync()
        {
            while (!IsDone((await kahuna.LocateAndTryLock(
                name, _owner, LeaseSeconds * 1000, LockDurability.Persistent, default).ConfigureAwait(false)).Item1))
            {
                await Task.Delay(1).ConfigureAwait(false);
            }

            return this;
        }

        public async ValueTask DisposeAsync()
        {
            while (!IsDone(await kahuna.LocateAndTryUnlock(
                name, _owner, LockDurability.Persistent, default).ConfigureAwait(false)))
            {
                await Task.Delay(1).ConfigureAwait(false);
            }
        }

        private static bool IsDone(LockResponseType answer) => answer switch
        {
            LockResponseType.Locked or LockResponseType.Unlocked => true,
            LockResponseType.Busy or LockResponseType.MustRetry or LockResponseType.WaitingForReplication => false,
            _ => throw new InvalidOperationException($"Kahuna answered {answer}"),
        };
    }

    private sealed class FloorHandle(NpgsqlDataSource database, string name) : IAsyncDisposable
    {
        public async ValueTask<IAsyncDisposable> AcquireAsync()
        {
            await SetAsync(held: true).ConfigureAwait(false);
            return this;
        }

        public ValueTask DisposeAsync() => SetAsync(held: false);

        private async ValueTask SetAsync(bool held)
        {
            await using NpgsqlCommand update =
                database.CreateCommand("UPDATE floor SET held = $2 WHERE name = $1 AND held <> $2");
            update.Parameters.AddWithValue(name);
            update.Parameters.AddWithValue(held);
            if (await update.ExecuteNonQueryAsync().ConfigureAwait(false) != 1)
            {
                throw new InvalidOperationException($"The row {name} was not as its caller had left it");
            }
        }
    }

    private sealed class EtcdHandle(EtcdClient client, ByteString key) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync() =>
            await client.UnlockAsync(new UnlockRequest { Key = key }).ConfigureAwait(false);
    }
}
