using Orleans.Coord.Grains;
using Orleans.Core.Internal;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Keeps Orleans clients from managing the silo. Orleans lets every client list all grains with their keys, end them,
/// and stop the process for garbage collections. Clients may still list the silos and count the grains.
/// </summary>
/// <param name="refusals">Counts the refused calls.</param>
internal sealed class ManagementGuard(GrainRefusals refusals) : IIncomingGrainCallFilter, IActivationWorkingSetObserver
{
    private static readonly IdSpan _usualKey = GrainIdKeyExtensions.CreateIntegerKey(0);

    public Task Invoke(IIncomingGrainCallContext context)
    {
        EndIfUnusual(context.TargetContext);
        if (!IsManagement(context) || context.SourceId is not { } caller || !caller.IsClient())
        {
            return ServeAsync(context);
        }

        refusals.Add();
        // Not thrown, because thousands of exceptions would take much time.
        context.Response = Response.FromException(new UnauthorizedAccessException(
            $"A silo of Orleans.Coord does not let clients call {context.MethodName}. Use `coord sessions`, or the "
            + "admin port."));
        return Task.CompletedTask;
    }

    /// <summary>Finds the grains whose calls expired before they reached this filter.</summary>
    public void OnIdle(IActivationWorkingSetMember member) => EndIfUnusual(member as IGrainContext);

    // CallGuard looks only after our own grains.
    private Task ServeAsync(IIncomingGrainCallContext call)
    {
        if (call.TargetContext.GrainInstance is ICountedGrain || !ClientShares.IsRemote(call.SourceId ?? default))
        {
            return call.Invoke();
        }

        // Orleans would send the context to each silo that it asks.
        RequestContext.Clear();
        return ExtensionCalls.ServeAsync(call, contextBytes: 0, refusals);
    }

    // Each key is a grain of its own, and no limit counts these.
    private static void EndIfUnusual(IGrainContext? grain)
    {
        if (grain?.GrainInstance is IManagementGrain && grain.GrainId.Key != _usualKey)
        {
            grain.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "Its key is not 0."));
        }
    }

    // GetRuntimeStatistics is refused too, because its caller chooses how many silos it calls, and at which addresses.
    private static bool IsManagement(IIncomingGrainCallContext call)
    {
        Type target = call.Request.GetInterfaceType();
        return target == typeof(IGrainManagementExtension)
            || (target == typeof(IManagementGrain) && call.MethodName is not (
                nameof(IManagementGrain.GetHosts) or nameof(IManagementGrain.GetDetailedHosts)
                or nameof(IManagementGrain.GetTotalActivationCount)));
    }
}
