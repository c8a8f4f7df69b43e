using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Orleans.Storage;

namespace Orleans.Coord.Clustering;

/// <summary>
/// A singleton with a state that only the lock's holder can write. So a duplicate or frozen activation changes nothing.
/// The state is one znode, as the silo's <see cref="IGrainStorageSerializer"/> writes it, so keep it small.
/// </summary>
/// <typeparam name="TState">The state's type, with <c>[GenerateSerializer]</c> as for any grain.</typeparam>
public abstract class SingletonGrain<TState> : SingletonGrain
    where TState : new()
{
    /// <summary>
    /// The state. It is read again each time that the work begins, and is current only while
    /// <see cref="SingletonGrain.Hold"/> is set. In a call, await <see cref="SingletonGrain.WaitForHoldAsync"/> first.
    /// </summary>
    protected TState State { get; set; } = new();

    private SingletonStateCodec<TState> Codec => new(GetType(), ServiceProvider);

    /// <summary>Stores <see cref="State"/>, if this activation still holds the lock.</summary>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="InvalidOperationException">This activation does not hold the lock, or the state could not be
    /// read back as it is.</exception>
    /// <exception cref="CoordException">The lock was lost meanwhile, or the servers refuse or do not
    /// answer.</exception>
    /// <exception cref="OperationCanceledException">The singleton's key was removed.</exception>
    protected Task WriteStateAsync(CancellationToken cancellationToken = default)
    {
        CoordHandle hold = Hold ?? throw new InvalidOperationException(
            $"This activation of {this.GetGrainId()} does not hold its lock, so it cannot write its state.");
        return Term!.WriteStateAsync(hold, Codec.Encode(State), cancellationToken);
    }

    internal static void CheckState(Type grain, IServiceProvider services) =>
        new SingletonStateCodec<TState>(grain, services).Encode(new());

    private protected override void Prepare(ReadOnlyMemory<byte> stored) =>
        State = stored.IsEmpty ? new() : Codec.Decode(stored) ?? new();
}
