using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;

namespace Orleans.Coord.Tree;

/// <summary>The sessions. Only log entries create, attach, check and remove them.</summary>
public sealed class SessionTable
{
    /// <summary>Bytes of a password hash.</summary>
    public const int PasswordHashBytes = SHA256.HashSizeInBytes;

    private readonly Dictionary<long, Session> _byId = new(IdComparer.Instance);

    /// <summary>Number of sessions.</summary>
    public int Count => _byId.Count;

    /// <summary>All sessions, including those that are ending. Do not keep the list across an apply.</summary>
    public IReadOnlyCollection<Session> All => _byId.Values;

    /// <summary>Rolling digest: the sum of all sessions' hashes.</summary>
    internal ulong Digest { get; private set; }

    internal TreeFaults Faults { get; set; }

    /// <summary>The running snapshot, or null. It is told before a session changes or is removed.</summary>
    internal TreeSnapshot? Snapshot { get; set; }

    /// <summary>
    /// What the state keeps instead of a password. So nobody can take over sessions with a copy of the state.
    /// </summary>
    public static byte[] HashPassword(ReadOnlySpan<byte> password) => SHA256.HashData(password);

    /// <summary>Bytes that the kept results of all sessions take.</summary>
    public long ResultBytes { get; private set; }

    /// <summary>Memory that the sessions and their results take, roughly.</summary>
    internal long MemoryBytes => ResultBytes + (256L * Count);

    /// <summary>Bytes that a session's kept results take, from the write with the given number on.</summary>
    public long ResultBytesOf(long id, long lowest) =>
        TryGet(id, out Session? session) ? session.Results?.WeightFrom(lowest) ?? 0 : 0;

    /// <summary>Finds a session that has not ended.</summary>
    public bool TryGet(long id, [NotNullWhen(true)] out Session? session) =>
        _byId.TryGetValue(id, out session) && !session.IsEnding;

    /// <summary>A session that has ended and has ephemerals left; null for any other.</summary>
    public Session? FindEnding(long id) =>
        _byId.TryGetValue(id, out Session? session) && session.IsEnding ? session : null;

    /// <summary>Reports another table's digest and memory. See <see cref="HollowState"/>.</summary>
    internal void StandFor(SessionTable other) => (Digest, ResultBytes) = (other.Digest, other.MemoryBytes);

    /// <summary>Finds a session, even one that is ending.</summary>
    internal bool TryGetAny(long id, [NotNullWhen(true)] out Session? session) =>
        _byId.TryGetValue(id, out session);

    internal CoordErrorCode Create(long id, ReadOnlySpan<byte> passwordHash, int timeoutMs, out Session? session)
    {
        session = null;
        if (id == 0 || timeoutMs <= 0 || passwordHash.Length != PasswordHashBytes)
        {
            return CoordErrorCode.BadArguments;
        }

        if (_byId.ContainsKey(id))
        {
            return CoordErrorCode.NodeExists;
        }

        session = new Session(id, passwordHash.ToArray()) { TimeoutMs = timeoutMs, Generation = 1 };
        Add(session);
        return CoordErrorCode.Ok;
    }

    internal CoordErrorCode Attach(long id, ReadOnlySpan<byte> passwordHash, int timeoutMs, out Session? session)
    {
        bool found =
            Plants.Built && Has(TreeFaults.ReviveEnding) ? TryGetAny(id, out session) : TryGet(id, out session);
        if (!found || !passwordHash.SequenceEqual(session!.PasswordHash))
        {
            return CoordErrorCode.SessionExpired;
        }

        if (timeoutMs <= 0)
        {
            return CoordErrorCode.BadArguments;
        }

        BeforeChange(session);
        if (Plants.Built && Has(TreeFaults.ForgetResults))
        {
            DropResults(session);
        }

        // The connection that had this number two billion connections ago is gone.
        int generation = Math.Abs(session.Generation);
        session.Generation = generation == int.MaxValue ? 1 : generation + 1;
        session.LastPosition = 0;
        session.TimeoutMs = timeoutMs;
        Digest += session.Hash;
        return CoordErrorCode.Ok;
    }

    /// <summary>Admits a request if it is the next one of the session's newest connection.</summary>
    internal CoordErrorCode Admit(long id, int generation, long position)
    {
        if (!TryGet(id, out Session? session))
        {
            return CoordErrorCode.SessionExpired;
        }

        if (generation != session.Generation && !(Plants.Built && Has(TreeFaults.AdmitOldGeneration)))
        {
            return CoordErrorCode.SessionMoved;
        }

        if (position != session.LastPosition + 1 && !(Plants.Built && Has(TreeFaults.AdmitOutOfOrder)))
        {
            return CoordErrorCode.ConnectionLoss;
        }

        BeforeChange(session);
        session.LastPosition = position;
        Digest += session.Hash;
        return CoordErrorCode.Ok;
    }

    /// <summary>Drops the results that the session's client has seen. Returns the rest.</summary>
    internal KeptResults ForgetResults(Session session, long lowest)
    {
        BeforeChange(session);
        session.Results ??= new KeptResults();
        ResultBytes -= session.Results.Weight;
        session.Results.Forget(lowest);
        ResultBytes += session.Results.Weight;
        Digest += session.Hash;
        return session.Results;
    }

    internal void KeepResult(Session session, in KeptResult result)
    {
        Invariant.Check(session.Results is not null);
        BeforeChange(session);
        ResultBytes -= session.Results.Weight;
        if (Plants.Built && Has(TreeFaults.DropUnseen))
        {
            session.Results.Forget(result.Number);
        }

        session.Results.Keep(result);
        ResultBytes += session.Results.Weight;
        Digest += session.Hash;
    }

    /// <summary>
    /// Whether all sessions together keep as much as they may, and this one more than an equal share. A session that
    /// keeps little can always continue.
    /// </summary>
    internal bool HasTooManyResults(KeptResults results, long limit) =>
        ResultBytes >= limit && results.Weight > limit / Count && !(Plants.Built && Has(TreeFaults.KeepAllResults));

    /// <summary>The session ends, but has ephemerals left for further entries.</summary>
    internal void BeginEnd(Session session)
    {
        Invariant.Check(!session.IsEnding);
        BeforeChange(session);
        DropResults(session);
        session.LastPosition = 0;
        session.Generation = -session.Generation;
        Digest += session.Hash;
    }

    /// <summary>Gives a session of a snapshot its results.</summary>
    internal void RestoreResults(Session session, KeptState state)
    {
        Invariant.Check(session.Results is null);
        BeforeChange(session);
        session.Results = new KeptResults(state);
        ResultBytes += session.Results.Weight;
        Digest += session.Hash;
    }

    internal void Remove(Session session)
    {
        BeforeChange(session);
        DropResults(session);
        bool removed = _byId.Remove(session.Id);
        Invariant.Check(removed);
        Invariant.Check(_byId.Count > 0 || Digest == 0);
    }

    /// <summary>Adds a session that does not exist yet: a new one, or one from a snapshot.</summary>
    internal void Add(Session session)
    {
        Invariant.Check(!_byId.ContainsKey(session.Id));
        Invariant.Check(session.Generation != 0 && session.Results is null);
        session.SnapshotMark = Snapshot?.Mark ?? 0;
        _byId.Add(session.Id, session);
        Digest += session.Hash;
    }

    private void DropResults(Session session)
    {
        ResultBytes -= session.Results?.Weight ?? 0;
        session.Results = null;
    }

    internal bool Has(TreeFaults fault) => (Faults & fault) != 0;

    private void BeforeChange(Session session)
    {
        Snapshot?.BeforeChange(session);
        Digest -= session.Hash;
    }
}
