using System.ComponentModel;

namespace Orleans.Coord;

/// <content>Limits of earlier releases, which nothing enforces.</content>
public static partial class CoordLimits
{
    private const string NoAdmissionLimit = "Two budgets and a write window replace it. See docs/ADMISSION.md.";
    private const string NoOrleansLimit = "Orleans clients are trusted not to attack. See docs/SECURITY.md.";

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const long MaxTurnOutputBytes = 256 << 20;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxUnfinishedReplies = 8;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxReadAheadBytes = 8 << 20;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const long MaxGrainOutputBytes = 96 << 20;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int HeavyWriteZnodes = 4_000;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxPendingWriteBytes = 512 << 10;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxLateEvents = 500_000;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int CreditEvents = 20_000;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoAdmissionLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxCreditDelayMs = 10_000;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxSessionStreams = 64;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxCallContextBytes = 48 << 10;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxCallDepth = 6;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxCallValues = 2_000_000;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxCallKeyBytes = 4 * MaxPathBytes;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxCallHeapPercent = 80;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxStreamCalls = 2 * MaxSessionStreams;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxWaitingLists = 64;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxClientsWithSameHash = 4;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxOrleansStrangers = 1_000;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxNamedGateways = 1_000;

    /// <summary>No longer a limit.</summary>
    [Obsolete(NoOrleansLimit)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxOrleansClientsNotReading = 1_000;
}
