using Orleans.Coord.Grains;
using Orleans.Core.Internal;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Keeps Orleans clients from managing the silo. Orleans lets every client list all grains with their keys, end them,
/// and stop the process for garbage collections. Clients may still list the silos and count the grains.
/// </summary>
/// <param name="refusals">Counts the refused calls.</param>
internal sealed class ManagementGuard(GrainRefusals refusals) : IIncomingGrainCallFilter
{
    private static readonly IdSpan _usualKey = GrainIdKeyExtensions.CreateIntegerKey(0);

    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (context.TargetContext.GrainInstance is IManagementGrain && context.TargetId.Key != _usualKey)
        {
            // Each key is a grain of its own, and no limit counts these.
            context.TargetContext.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "Its key is not 0."));
        }

        if (!IsManagement(context) || context.SourceId is not { } caller || !caller.IsClient())
        {
            return context.Invoke();
        }

        refusals.Add();
        // Not thrown, because thousands of exceptions would take much time.
        context.Response = Response.FromException(new UnauthorizedAccessException(
            $"A silo of Orleans.Coord does not let clients call {context.MethodName}. Use `coord sessions`, or the "
            + "admin port."));
        return Task.CompletedTask;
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
