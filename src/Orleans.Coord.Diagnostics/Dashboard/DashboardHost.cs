using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace Orleans.Coord.Diagnostics;

/// <summary>
/// What differs among those who serve the <see cref="DashboardEndpoints"/>: a silo's admin port, the command
/// <c>coord dashboard</c>, and an application.
/// </summary>
internal abstract class DashboardHost
{
    // Shorter than the page waits, so that the page can show this reason.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    /// <summary>Whether it is an application, which has a login of its own and no reports of the servers.</summary>
    public virtual bool IsApplication => false;

    /// <summary>Whether all changes are refused.</summary>
    public virtual bool IsReadOnly => false;

    /// <summary>Where the reader gets the token.</summary>
    public virtual string LoginHelp =>
        "The token is in the file admin-token in the silo’s data directory. Coord:AdminTokenFile can name another.";

    /// <summary>The most JSON that a change of a znode may have.</summary>
    public virtual long MaxChangeBytes => 2L * CoordLimits.DefaultMaxFrameBytes;

    /// <summary>The answers that do not come from the tree, by the names of their endpoints.</summary>
    public abstract IEnumerable<(string Name, Func<HttpContext, Task<JsonObject>> Compose)> Reports { get; }

    /// <summary>The tree with the caller's permissions.</summary>
    public abstract TreeAccess TreeOf(HttpContext context);

    /// <summary>The caller's name, which a job keeps with a pause or a run.</summary>
    public abstract string NameOf(HttpContext context);

    /// <summary>Why a request is refused, with the status; null if it is not.</summary>
    /// <param name="context">The request.</param>
    /// <param name="isFile">Whether it asks for a file of the page, which has no data.</param>
    public abstract ValueTask<(int Status, string Reason)?> RefuseAsync(HttpContext context, bool isFile);

    /// <summary>Composes and sends the answer to a read.</summary>
    public virtual async Task SendAsync(HttpContext context, string name, Func<Task<JsonObject>> compose) =>
        await DashboardFiles.WriteAsync(context, await compose());

    /// <summary>Why the tree may be old; null if it is current. A server without a quorum may answer reads.</summary>
    public virtual async Task<string?> WhyOldAsync(HttpContext context)
    {
        Task<bool> answered = SyncAsync();
        await ((Task)answered).WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answered.IsCompleted && await answered ? null
            : "The coordination servers do not answer. They may lack a quorum, or the store that has their log may be "
                + "down.";

        async Task<bool> SyncAsync()
        {
            try
            {
                await TreeOf(context).SyncAsync();
                return true;
            }
            catch (Exception e) when (e is OperationCanceledException || DescribeOutage(e) is not null)
            {
                return false;
            }
        }
    }

    /// <summary>The problem that explains a write which was refused without a reason; null if none does.</summary>
    public virtual Task<string?> WhyRefusedAsync(HttpContext context) => Task.FromResult<string?>(null);

    /// <summary>The text of an exception that means that no server answers; null for any other exception.</summary>
    public virtual string? DescribeOutage(Exception error) => (error as CoordException)?.Code
        is CoordErrorCode.ConnectionLoss or CoordErrorCode.OperationTimeout or CoordErrorCode.SessionExpired
        or CoordErrorCode.NotReadOnly
            ? error.Message
            : null;
}
