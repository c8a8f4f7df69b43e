using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Storage;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Refuses a Redis that keeps the log only in its memory, as a Redis does by default. This package refers neither to
/// the provider nor to its driver, so it calls their public members by name.
/// </summary>
internal static class RedisPersistence
{
    // The driver sends INFO only for administrators. The provider runs scripts, so its account can run this one.
    private const string Script = "return redis.call('INFO', 'persistence')";

    // A silo must be able to start while its store is away.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    /// <summary>Passes any other store, and a Redis that does not answer, or that hides the answer.</summary>
    /// <exception cref="CoordServerException">The provider's Redis says that it has no append-only file.</exception>
    public static async Task RequireAsync(IServiceProvider services, string name)
    {
        Assembly provider = services.GetRequiredKeyedService<IGrainStorage>(name).GetType().Assembly;
        if (provider.GetType("Orleans.Persistence.RedisStorageOptions") is not { } options)
        {
            return;
        }

        Type monitor = typeof(IOptionsMonitor<>).MakeGenericType(options);
        Task<string?> asking = AskAsync(Call(monitor, services.GetRequiredService(monitor), "Get", name));
        asking.Ignore();
        await ((Task)asking).WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        string? answer = asking.IsCompletedSuccessfully ? await asking : null;
        if (answer?.Contains("aof_enabled:0", StringComparison.Ordinal) == true)
        {
            throw new CoordServerException(
                $"The Redis of the grain storage '{name}' has no append-only file, so its crash would lose locks and "
                + "states that were confirmed. Give it appendonly yes and appendfsync always. If the data may be "
                + "lost, set DOTNET_ENVIRONMENT=Development, or CoordSiloOptions.Settings[\"TemporaryData\"] to true.");
        }
    }

    private static async Task<string?> AskAsync(object options)
    {
        var connect = (Delegate)Call(options.GetType(), options, "get_CreateMultiplexer");
        object made = await ResultAsync(connect.DynamicInvoke(options)!);
        object connection = made is ITuple pair ? pair[0]! : made;

        // A delegate of the application may return a connection that others use too, so that one stays open.
        using var own = connect.Method.DeclaringType == options.GetType() ? (IDisposable)connection : null;
        object database = Call(connection.GetType(), connection, "GetDatabase", -1, null);
        Type commands = database.GetType().GetInterface("StackExchange.Redis.IDatabaseAsync")!;
        MethodInfo execute = commands.GetMethod("ExecuteAsync", [typeof(string), typeof(object[])])!;
        return (await ResultAsync(execute.Invoke(database, ["EVAL", new object[] { Script, 0 }])!)).ToString();
    }

    private static async Task<object> ResultAsync(object task)
    {
        await (Task)task;
        return Call(task.GetType(), task, "get_Result");
    }

    private static object Call(Type type, object target, string method, params object?[] arguments) =>
        type.GetMethod(method)!.Invoke(target, arguments)!;
}
