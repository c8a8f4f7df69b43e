using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Jute;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// Takes the heartbeats of all namespaces from one silo to another. The key has the receiver's id in its second byte,
/// and the sender's in its first.
/// </summary>
[Alias("coord.IHeartbeatGrain")]
internal interface IHeartbeatGrain : IGrainWithIntegerKey
{
    /// <summary>Puts envelopes into the mailboxes of this silo's members.</summary>
    /// <param name="entries">
    /// For each receiver: long key of its grain, int id of the sender, long run of the sender's data, buffer envelopes.
    /// </param>
    /// <returns>
    /// The numbers of the entries whose receiver is not here, or has not admitted that run yet. Their senders call the
    /// member's own grain, which judges them and says why it refuses.
    /// </returns>
    [Alias("Receive")]
    [ResponseTimeout("00:00:02")]
    Task<int[]> ReceiveAsync([Immutable] byte[] entries);
}

/// <inheritdoc cref="IHeartbeatGrain"/>
[GrainType("coord.heartbeats")]
[PinnedPlacement]
[GrainDirectory(EchoDirectory.Name)]
[Immovable]
internal sealed class HeartbeatGrain(IGrainContext context) : IGrainBase, IHeartbeatGrain, IIncomingGrainCallFilter
{
    private readonly IGridSilo _grid = context.ActivationServices.GetRequiredService<IGridSilo>();
    private readonly HeartbeatLinks _links = context.ActivationServices.GetRequiredService<HeartbeatLinks>();

    public IGrainContext GrainContext { get; } = context;

    public Task Invoke(IIncomingGrainCallContext context) => GridKeys.OnlyFromSilos(context);

    public Task<int[]> ReceiveAsync(byte[] entries)
    {
        int[] returned = [];
        OffGrain.Run(() => _links.Together(() => returned = Deliver(entries)));
        return Task.FromResult(returned);
    }

    private int[] Deliver(byte[] entries)
    {
        List<int> returned = [];
        var reader = new JuteReader(entries);
        for (int number = 0; !reader.Rest.IsEmpty && !reader.Failed; number++)
        {
            (long key, var from, ulong run) =
                (reader.ReadLong(), new ReplicaId((byte)reader.ReadInt()), (ulong)reader.ReadLong());
            int length = reader.ReadBuffer().Length;
            if (!reader.Failed && _grid.FindMember(key) is { } member && member.HasAdmitted(from, run))
            {
                int start = entries.Length - reader.Rest.Length - length;
                ReplicaGrain.Deliver(member, from, entries.AsMemory(start, length));
            }
            else
            {
                returned.Add(number);
            }
        }

        return [.. returned];
    }
}
