using System.Diagnostics;

namespace Orleans.Coord.Grains;

/// <summary>
/// Keeps probes, heartbeats and long polls out of the application's traces. Each of them would otherwise begin a trace
/// of its own, several times a second on an idle silo. A call that is part of a trace stays in it.
/// </summary>
internal sealed class UntracedCalls : IOutgoingGrainCallFilter
{
    public Task Invoke(IOutgoingGrainCallContext context) =>
        Activity.Current is null or { Recorded: false } && !CoordCalls.HasLeftTrace && context.IsCoordCall()
            ? InvokeUntracedAsync(context)
            : context.Invoke();

    // The caller's own flow gets its values back when this method returns.
    private static async Task InvokeUntracedAsync(IOutgoingGrainCallContext context)
    {
        CoordCalls.LeaveTrace();
        await context.Invoke();
    }
}
