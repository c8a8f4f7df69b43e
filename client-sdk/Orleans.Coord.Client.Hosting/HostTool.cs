using System.Reflection;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Recognises the tools that build or start an application's host only to look at it.</summary>
internal static class HostTool
{
    /// <summary>
    /// Whether this process is <c>dotnet ef</c>, or the step of a build that writes an OpenAPI document. That step
    /// starts the hosted services, perhaps with the settings of production. So no work may begin by itself.
    /// </summary>
    public static bool IsRunning { get; } =
        Assembly.GetEntryAssembly()?.GetName().Name is "GetDocument.Insider" or "ef" or "dotnet-swagger";
}
