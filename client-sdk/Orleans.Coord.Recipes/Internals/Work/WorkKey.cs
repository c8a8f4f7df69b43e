using System.Diagnostics.CodeAnalysis;

namespace Orleans.Coord.Recipes;

/// <summary>
/// One key in a <see cref="WorkLoop"/>. A kind of work derives from it, and does the reads and writes.
/// </summary>
internal abstract class WorkKey(WorkLoop loop)
{
    private static long _count;

    public WorkLoop Loop => loop;

    public KeyMachine Machine { get; } = new(loop.Leaving);

    /// <summary>The newest attempt, until it has ended. Only the loop sets it.</summary>
    public WorkAttempt? Attempt { get; set; }

    /// <summary>Orders keys that are due at the same time.</summary>
    public long Number { get; } = Interlocked.Increment(ref _count);

    /// <summary>What this host knows about the key. It is read under the loop's gate.</summary>
    public abstract KeyFacts Facts { get; }

    /// <summary>Takes the key's lock, works, and releases the lock. It deals with its own errors.</summary>
    public abstract Task<WorkEnd> AttemptAsync(WorkAttempt attempt);

    /// <summary>Ends the attempt at a good moment, if it is still <see cref="WorkAttempt.IsHandingOver"/>.</summary>
    public virtual Task HandOverAsync(WorkAttempt attempt) => Task.CompletedTask;

    /// <summary>Called under the loop's gate when the newest attempt has ended, before the facts are read.</summary>
    public virtual void Ended()
    {
    }
}

/// <summary>One time that a host goes for a key.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and others cancel it at any time")]
internal sealed class WorkAttempt(WorkKey key, TimeSpan rest)
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public WorkKey Key => key;

    /// <summary>What is left of the key's back-off.</summary>
    public TimeSpan Rest => rest;

    /// <summary>Ends the attempt. Each has its own source, so that a callback that blocks delays no other.</summary>
    public CancellationTokenSource Stop { get; } = new();

    public Task Ended => _ended.Task;

    /// <summary>Whether it counts against the loop's places. Only the loop sets it.</summary>
    public bool HasPlace { get; set; }

    /// <summary>Whether it should pass the key on.</summary>
    public bool IsHandingOver
    {
        get
        {
            lock (key.Loop.Gate)
            {
                return key.Attempt == this && key.Machine.State == WorkState.HandingOver;
            }
        }
    }

    /// <summary>Says that it has the lock.</summary>
    public void Granted()
    {
        lock (key.Loop.Gate)
        {
            if (key.Attempt == this)
            {
                key.Machine.Grant();
            }
        }
    }

    /// <summary>Lets the next key begin. The end does that too.</summary>
    public void LeavePlace() => key.Loop.FreePlaceOf(this);

    public void End(WorkEnd end)
    {
        key.Loop.End(this, end);
        _ended.SetResult();
    }
}
