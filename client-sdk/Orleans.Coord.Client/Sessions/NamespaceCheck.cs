namespace Orleans.Coord.Client;

/// <summary>
/// Finds out whether a client's namespace is missing, after a silo has said so. That silo may only be late, so the
/// default tree's quorum decides. The client tries other silos meanwhile, because a namespace works without it.
/// </summary>
internal sealed class NamespaceCheck(CoordClientOptions options)
{
    private Task<NamespaceDirectory>? _look;
    private long _idAtLook;

    /// <summary>Begins a look at the catalog, if an attempt has failed in a way that asks for one.</summary>
    public void NoteFailure(Exception error)
    {
        // A plain client may start before its namespace is created, and then waits for it.
        bool isDoubtful = error is CoordException refusal && options is { Namespace.Length: > 0, Pin: { } pin }
            && (pin.Id == 0 ? pin.Source is not null : refusal.Code == CoordErrorCode.NoNode);
        if (isDoubtful && _look is null)
        {
            _idAtLook = options.Pin!.Id;
            _look = NamespaceDirectory.ReadAsync(options, CancellationToken.None, mayBeOld: false);
        }
    }

    /// <summary>Throws if a look has shown that the namespace was deleted, or does not exist.</summary>
    public void ThrowIfMissing()
    {
        if (_look is not { IsCompleted: true } look)
        {
            return;
        }

        _look = null;
        (string name, long id) = (options.Namespace!, options.Pin!.Id);
        // A namespace that was reached since may be newer than the look.
        if (look.Exception is not null || look.IsCanceled || id != _idAtLook)
        {
            return;
        }

        CoordNamespaceInfo? found = look.Result.Find(name);
        if (id != 0 && found?.Identity != id)
        {
            throw new OtherNamespaceException($"the namespace {name} was deleted");
        }

        if (found is null)
        {
            throw new NoNamespaceException(look.Result.StripesOf(name) is []
                ? $"There is no such namespace: {name}. CoordNamespaces.CreateIfAbsentAsync makes one"
                : NamespaceDirectory.Missing(name, isPool: true).Message);
        }
    }
}
