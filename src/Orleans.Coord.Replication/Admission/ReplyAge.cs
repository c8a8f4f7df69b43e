namespace Orleans.Coord.Replication;

/// <summary>How long an unfinished reply has held memory. The clock stops while it queues for more.</summary>
internal readonly record struct ReplyAge(long EarlierMs, long? SinceMs)
{
    public long At(long nowMs) => EarlierMs + (nowMs - (SinceMs ?? nowMs));

    public ReplyAge Start(long nowMs) => new(At(nowMs), nowMs);

    public ReplyAge Stop(long nowMs) => new(At(nowMs), null);
}
