using System.Buffers.Binary;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Links;

/// <summary>Hands a member's envelopes from Orleans to its mailbox. The replica does everything else.</summary>
[PinnedPlacement]
[GrainDirectory(EchoDirectory.Name)]
[KeepAlive]
[GrainType("coord.replica")]
[Immovable]
internal sealed class ReplicaGrain(IGrainContext context)
    : IGrainBase, INamespaceReplicaGrain, IIncomingGrainCallFilter
{
    // What each member of a namespace has last shown of its data.
    private readonly Dictionary<byte, PeerIdentity> _shown = [];
    private readonly IGridSilo? _grid = context.ActivationServices.GetService<IGridSilo>();
    private bool _endsWithMember;

    public IGrainContext GrainContext { get; } = context;

    // Orleans logs a warning for each one-way call that throws, so a client could fill the log.
    public Task Invoke(IIncomingGrainCallContext context) =>
        !GridKeys.IsFromSilo(context) && context.MethodName == nameof(TellAsync)
            ? Task.CompletedTask
            : GridKeys.OnlyFromSilos(context);

    public async Task<byte[]?> ReceiveAsync(
        byte from, ulong incarnation, long generation, ulong run, long lastIndex, byte[] envelopes,
        bool wantsAcknowledgement)
    {
        LocalReplica local = Local() ?? throw new ReplicaRefusedException(
            $"Replica {(byte)this.GetPrimaryKeyLong()} does not run on this silo.");
        ReplicaId sender = Sender(local, from);
        var shown = new PeerIdentity(incarnation, generation, run, lastIndex);
        if (!_shown.TryGetValue(from, out PeerIdentity last) || last != shown)
        {
            await MeetAsync(local, sender, shown);
        }

        RequireAdmitted(local, sender, shown);
        Task<byte[]?>? reply = wantsAcknowledgement ? local.Links?.LinkTo(sender)?.TakeAcknowledgementAsync() : null;
        OffGrain.Run(() => Deliver(local, sender, envelopes));
        return reply is null ? null : await reply;
    }

    public Task TellAsync(byte from, ulong run, byte[] envelopes)
    {
        var sender = new ReplicaId(from);
        if (Local() is { } local && local.HasAdmitted(sender, run))
        {
            OffGrain.Run(() => Deliver(local, sender, envelopes));
        }

        return Task.CompletedTask;
    }

    // A new identity is written to the disk. If many members start at once, that would block the whole thread pool, and
    // with it the calls of all other namespaces.
    private async Task MeetAsync(LocalReplica local, ReplicaId sender, PeerIdentity shown)
    {
        await Task.Factory.StartNew(
            () => local.Admit(sender, shown), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        _shown[sender.Value] = shown;
    }

    private static ReplicaId Sender(LocalReplica local, byte from) => from != 0 && from != local.Id.Value
        ? new ReplicaId(from)
        : throw new ReplicaRefusedException($"No other member of replica {local.Id}'s group has the id {from}.");

    private static void RequireAdmitted(LocalReplica local, ReplicaId sender, PeerIdentity shown)
    {
        if (!local.Admit(sender, shown))
        {
            throw new ReplicaRefusedException(
                $"Replica {local.Id} refuses replica {sender}, because it has seen other or newer data of it, or "
                + $"because the group has removed it. If replica {sender} was started with a wrong or an old data "
                + "directory, start it with its newest one, and nothing is lost. Only if its data are lost for "
                + "good, add it under a new id.");
        }
    }

    // Looked up each time: the member may have ended or moved.
    private LocalReplica? Local()
    {
        LocalReplica? member = _grid?.FindMember(this.GetPrimaryKeyLong());
        if (member is null)
        {
            // Members of namespaces come and go, and this kind of grain is never collected.
            this.DeactivateOnIdle();
        }
        else if (!_endsWithMember)
        {
            // When a namespace is deleted, no further call may come.
            _endsWithMember = true;
            member.Failed.UnsafeRegister(
                _ => GrainContext.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "Its member has ended.")),
                null);
        }

        return member;
    }

    /// <summary>Posts the envelopes of an admitted sender.</summary>
    internal static void Deliver(LocalReplica local, ReplicaId sender, ReadOnlyMemory<byte> envelopes)
    {
        ReadOnlyMemory<byte> rest = envelopes;
        while (!rest.IsEmpty)
        {
            if (!BinaryPrimitives.TryReadInt32BigEndian(rest.Span, out int length)
                || length <= 0 || length > rest.Length - sizeof(int))
            {
                // The replica counts and logs what is not an envelope.
                local.Peers!.Received(sender, default);
                return;
            }

            // All envelopes of a call share one turn, and so one append to the log and one call back.
            ReadOnlyMemory<byte> envelope = rest.Slice(sizeof(int), length);
            rest = rest[(sizeof(int) + length)..];
            local.Peers!.Received(sender, envelope, hasMore: !rest.IsEmpty);
        }
    }
}
