namespace Orleans.Coord.Grains.Clustering;

/// <summary>What this silo has seen of another one. <see cref="Liveness"/> says what that means.</summary>
[Flags]
internal enum Signs
{
    None = 0,

    /// <summary>It is the newest silo of a member of the root group.</summary>
    Member = 1,

    /// <summary>Its row says that it is joining.</summary>
    Joining = 2,

    /// <summary>This silo's member hears its member.</summary>
    Linked = 4,

    /// <summary>Its lifeline was closed in good order.</summary>
    LifelineClosed = 8,

    /// <summary>Its port has refused a connection. A proxy or firewall at either end can do that too.</summary>
    PortRefuses = 16,

    /// <summary>Its port has accepted a connection, and closed it.</summary>
    PortReacts = 32,

    /// <summary>It ran on this machine, and the kernel says that no process has its port.</summary>
    ProcessGone = 64,
}

/// <summary>What this silo takes another one for, when that one does not answer Orleans.</summary>
internal enum SiloState
{
    /// <summary>Nothing speaks for it, and nothing shows its end. Orleans' probes and votes decide.</summary>
    Silent,

    /// <summary>A member that has not joined Orleans yet.</summary>
    Starting,

    /// <summary>A member that the group still hears.</summary>
    Slow,

    /// <summary>Its process seems to have ended, but only this silo's view says so.</summary>
    Accused,

    /// <summary>The group no longer hears it and its port refuses, or the kernel knows of its end.</summary>
    Ended,
}
