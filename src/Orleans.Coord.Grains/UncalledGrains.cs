namespace Orleans.Coord.Grains;

/// <summary>
/// Ends the grains that no call has reached. Orleans drops a call that has expired, even if it has just activated a
/// grain for it. Such a grain has no place, and Orleans would keep it and its key for minutes.
/// </summary>
internal sealed class UncalledGrains : IActivationWorkingSetObserver
{
    /// <summary>Orleans calls this when a grain has been idle for 10 to 15 seconds.</summary>
    public void OnIdle(IActivationWorkingSetMember member)
    {
        if (member is IGrainContext { GrainInstance: ICountedGrain { Place.IsDecided: false } } grain)
        {
            grain.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "No call has reached it."));
        }
    }
}
