using System.Net;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Chooses where to dial one member: at the address in Orleans' membership, or at the one that its greeting came from.
/// A greeting is newer after a restart. But behind NAT, or on a machine with several addresses, it is always wrong.
/// </summary>
internal sealed class LinkAddress(DnsEndPoint first)
{
    private DnsEndPoint? _announced;
    private DnsEndPoint? _worked;

    // A greeting's address that led nowhere, and whether the member has greeted from there again.
    private DnsEndPoint? _deadEnd;
    private bool _insists;
    private bool _failedLastCheck;

    /// <summary>The address to dial.</summary>
    public DnsEndPoint Current { get; private set; } = first;

    /// <summary>Whether the membership has named the member.</summary>
    public bool IsAnnounced => _announced is not null;

    /// <summary>Takes the membership's address. An unchanged one is ignored, because a greeting may be newer.</summary>
    public void Announce(DnsEndPoint address, bool isLinked)
    {
        // A working link stays, because the new silo may have this member's id by mistake.
        if (!address.Equals(_announced) && !isLinked)
        {
            Current = address;
        }

        _announced = address;
    }

    /// <summary>Takes a greeting's address. Returns whether <see cref="Current"/> has changed.</summary>
    public bool Greet(DnsEndPoint address)
    {
        if (address.Equals(_deadEnd) && !address.Equals(_worked))
        {
            _insists = true;
            return false;
        }

        bool isNew = !address.Equals(Current);
        Current = address;
        return isNew;
    }

    /// <summary>
    /// Goes back to the membership's address if the greeting's address has no link at two checks in a row. Otherwise
    /// two members with wrong addresses for each other would never meet. If that fails too, and the member has greeted
    /// again, the greeting's address gets another try.
    /// </summary>
    /// <returns>Whether it has chosen the other address.</returns>
    public bool Check(bool isLinked)
    {
        if (isLinked)
        {
            (_worked, _insists) = (Current, false);
        }

        bool isElsewhere = IsAnnounced && !Current.Equals(_announced);
        bool fails = !isLinked && (isElsewhere || _insists);
        bool changes = fails && _failedLastCheck;
        _failedLastCheck = fails;
        if (changes && isElsewhere)
        {
            (_deadEnd, Current) = (Current, _announced!);
        }
        else if (changes)
        {
            (_insists, Current) = (false, _deadEnd!);
        }

        return changes;
    }
}
