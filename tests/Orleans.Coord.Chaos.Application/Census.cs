using System.Diagnostics;

namespace ChaosApplication;

/// <summary>Says again and again how many silos are active, as far as this one knows.</summary>
public static class Census
{
    public static async Task RunAsync(IClusterMembershipService membership, CancellationToken stopping)
    {
        for (; ; await Task.Delay(500, stopping))
        {
            long begun = Stopwatch.GetTimestamp();
            int active = membership.CurrentSnapshot.Members.Values.Count(silo => silo.Status == SiloStatus.Active);
            Facts.Print("census", begun, "-", active);
        }
    }
}
