namespace Orleans.Coord.Recipes;

/// <summary>The process that runs this code.</summary>
internal static class ThisProcess
{
    /// <summary>Its name in locks, statuses and logs, such as <c>Shop on web-1, pid 4711</c>.</summary>
    public static string Name { get; } =
        $"{AppDomain.CurrentDomain.FriendlyName} on {Environment.MachineName}, pid {Environment.ProcessId}";
}
