using System.Text;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Keeps two applications from sharing a name of work by accident. They would share its lock, so one of them would wait
/// in silence. The first application writes its id into a znode.
/// </summary>
internal static class WorkOwner
{
    /// <summary>
    /// The id of an application whose work names no other. The host's <c>ApplicationName</c> is the same by default,
    /// but Orleans' test cluster gives each silo another.
    /// </summary>
    public static string Program => AppDomain.CurrentDomain.FriendlyName;

    /// <summary>The id to compare with the recorded one; null if the record is left alone.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="clientKey">The key of the work's client.</param>
    /// <param name="named">The option <c>Application</c>.</param>
    public static string? Of(IServiceProvider services, string? clientKey, string? named) =>
        named ?? (clientKey is null && services.GetService<OwnTree>() is not null ? null : Program);

    /// <summary>Gives the work to the application, unless another has it. Returns the id of its owner.</summary>
    public static async Task<string> ClaimAsync(
        CoordClient client, string path, string application, CancellationToken cancellationToken)
    {
        var record = new CoordValue(client, path);
        while (true)
        {
            ZnodeData? stored = await record.GetAsync(cancellationToken).ConfigureAwait(false);
            if (stored is { Data.IsEmpty: false })
            {
                return stored.GetText();
            }

            await record.TrySetAsync(Encoding.UTF8.GetBytes(application), stored, cancellationToken)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Why another application cannot have the work, and the cure.</summary>
    public static string Refusal(string owner, string application) =>
        $"It belongs to the application '{owner}', and this is '{application}'. If it is other work, give it another "
        + "name. If the application was renamed, or both share the work, set Application in its options to "
        + $"\"{owner}\"";
}
