using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>A transaction of a session.</summary>
internal sealed class SessionTransaction : CoordTransaction
{
    private readonly Session _session;
    private readonly Chroot _root;
    private readonly List<TransactionStep> _steps = [];
    private (string Path, long Czxid)? _condition;
    private bool _committed;

    public SessionTransaction(Session session, Chroot root) => (_session, _root) = (session, root);

    public override CoordTransaction Create(
        string path,
        ReadOnlyMemory<byte> data = default,
        CreateMode mode = CreateMode.Persistent,
        IReadOnlyList<Acl>? acl = null,
        TimeSpan? ttl = null)
    {
        CreateOperation create = CreateOperation.New(_session.Options, _root, path, data, mode, acl, ttl);
        // Inside a transaction, servers answer both kinds of create with only the path.
        OpCode code = create.Code == OpCode.Create2 ? OpCode.Create : create.Code;
        return Add(new(code, path, writer => create.Write(writer, watch: false)));
    }

    public override CoordTransaction Set(string path, ReadOnlyMemory<byte> data, int version = CoordClient.AnyVersion)
    {
        var set = new SetOperation(_root.ToServer(path), data, version);
        return Add(new(set.Code, path, writer => set.Write(writer, watch: false)));
    }

    public override CoordTransaction Delete(string path, int version = CoordClient.AnyVersion)
    {
        var delete = new DeleteOperation(_root.ToServer(path), version);
        return Add(new(delete.Code, path, writer => delete.Write(writer, watch: false)));
    }

    public override CoordTransaction Check(string path, int version = CoordClient.AnyVersion)
    {
        // A check's record is the same as a delete's.
        var check = new DeleteOperation(_root.ToServer(path), version);
        return Add(new(OpCode.Check, path, writer => check.Write(writer, watch: false)));
    }

    internal override CoordTransaction IfCreatedAt(string path, long czxid)
    {
        _condition = (_root.ToServer(path), czxid);
        return this;
    }

    public override async Task<IReadOnlyList<TransactionResult>> CommitAsync(
        CancellationToken cancellationToken = default)
    {
        TransactionOutcome outcome = await TryCommitAsync(cancellationToken).ConfigureAwait(false);
        int index = outcome.FailedIndex;
        return outcome.Committed
            ? outcome.Results
            : throw new TransactionFailedException(outcome.Code, index < 0 ? null : _steps[index].Path, index);
    }

    public override async Task<TransactionOutcome> TryCommitAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfCommitted();
        _committed = true;
        var operation = new MultiOperation(_steps, _root) { Session = _session };
        CoordResult<TransactionOutcome> result = await _session.SendAsync(
            new Request<MultiOperation, TransactionOutcome>(operation), cancellationToken).ConfigureAwait(false);
        return result switch
        {
            { Succeeded: true } => result.Value,
            { Code: CoordErrorCode.SessionExpired } => throw new SessionLostException(null),
            _ => new TransactionOutcome(result.Code, -1, []),
        };
    }

    private SessionTransaction Add(TransactionStep step)
    {
        ThrowIfCommitted();
        _steps.Add(_condition is null ? step : step with { Condition = _condition });
        _condition = null;
        return this;
    }

    private void ThrowIfCommitted()
    {
        if (_committed)
        {
            throw new InvalidOperationException("The transaction was already committed");
        }
    }
}
