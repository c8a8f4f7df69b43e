using System.Net;
using System.Security.Cryptography;
using System.Text;
using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Admin;

/// <summary>
/// Decides who may make changes through the admin server: administrators, and callers with the token. Callers with the
/// read-only token may only read.
/// </summary>
/// <param name="replica">Knows the administrators; null while it runs in another silo. Only tokens count then.</param>
/// <param name="tokenFile">Has the token; null for none.</param>
internal sealed class AdminAuthority(Func<ReplicaHost?> replica, string? tokenFile) : IAdminAuthority
{
    private const int TokenBytes = 32;
    private const string ReadOnly = ".read";

    /// <summary>The authority of a silo's admin port.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="folder">The silo's folder. Without one, it has a token only if the settings name a file.</param>
    /// <param name="replica">Finds the replica.</param>
    /// <exception cref="StartupException">The token cannot be written.</exception>
    public static AdminAuthority Of(CoordSettings settings, string? folder, Func<ReplicaHost?> replica)
    {
        bool hasToken = settings.AdminPort != 0 && (folder is not null || settings.AdminTokenFile.Length > 0);
        return new(replica, hasToken ? PrepareToken(settings, folder ?? "") : null);
    }

    /// <summary>
    /// Returns the path of the token file. Creates it, and the file with the read-only token beside it, if they are
    /// missing.
    /// </summary>
    /// <exception cref="StartupException">The file cannot be written.</exception>
    public static string PrepareToken(CoordSettings settings, string folder)
    {
        string file = TokenFile(settings, folder);
        try
        {
            Make(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(
                $"The admin server's token cannot be written to {file} ({e.Message}); set Coord:AdminTokenFile.", e);
        }

        try
        {
            Make(file + ReadOnly);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The operator's own token may be in a folder that the silo cannot write to. The operator can add the
            // read-only token there.
        }

        return file;
    }

    /// <summary>The path of the token file.</summary>
    /// <param name="settings">They may name another file.</param>
    /// <param name="folder">The data folder.</param>
    public static string TokenFile(CoordSettings settings, string folder) => Path.GetFullPath(
        settings.AdminTokenFile.Length > 0 ? settings.AdminTokenFile : Path.Combine(folder, "admin-token"));

    public async Task<AdminRight> RightOfAsync(
        IPAddress client, string scheme, string credentials, CancellationToken cancellationToken)
    {
        if (scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase))
        {
            return await RightOfTokenAsync(credentials, cancellationToken);
        }

        if (scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase))
        {
            // Browsers and simple tools send this: any name with a token as the password, or a user's name and
            // password.
            string pair = TextOf(credentials);
            string password = pair[(pair.IndexOf(':', StringComparison.Ordinal) + 1)..];
            AdminRight byToken = await RightOfTokenAsync(password, cancellationToken);
            if (byToken != AdminRight.NotAuthenticated)
            {
                return byToken;
            }

            (scheme, credentials) = ("digest", pair);
        }

        if (replica()?.Pump is not { } pump)
        {
            return AdminRight.NotAuthenticated;
        }

        string address = (client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client).ToString();
        Task<CoordErrorCode> right = pump.LookAsync(r => r.RightToRestore(address, scheme, credentials));
        return await right.WaitAsync(cancellationToken) switch
        {
            CoordErrorCode.Ok => AdminRight.Granted,
            CoordErrorCode.NoAuth => AdminRight.NotAuthorized,
            _ => AdminRight.NotAuthenticated,
        };
    }

    public void Judged(IPAddress client, string command, bool isGranted) =>
        replica()?.Audit?.NoteAdmin(client, command, isGranted);

    private static void Make(string file)
    {
        if (File.Exists(file))
        {
            return;
        }

        using FileStream stream = SecretFile.Open(file, new() { Mode = FileMode.CreateNew, Access = FileAccess.Write });
        stream.Write(Encoding.ASCII.GetBytes(
            Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(TokenBytes)) + "\n"));
        DurableFile.Sync(stream);
    }

    private static string TextOf(string base64)
    {
        byte[] bytes = new byte[base64.Length];
        return Convert.TryFromBase64String(base64, bytes, out int length)
            ? Encoding.UTF8.GetString(bytes, 0, length)
            : "";
    }

    private async Task<AdminRight> RightOfTokenAsync(string shown, CancellationToken cancellationToken) =>
        tokenFile is null ? AdminRight.NotAuthenticated
        : await IsTokenAsync(tokenFile, shown, cancellationToken) ? AdminRight.Granted
        : await IsTokenAsync(tokenFile + ReadOnly, shown, cancellationToken) ? AdminRight.ReadOnly
        : AdminRight.NotAuthenticated;

    // Reads the file each time, because an operator may change it. Refuses a token that is short enough to guess.
    private static async Task<bool> IsTokenAsync(string file, string shown, CancellationToken cancellationToken)
    {
        const int ShortestToken = 16;

        try
        {
            string token = (await File.ReadAllTextAsync(file, cancellationToken)).Trim();
            return token.Length >= ShortestToken && CryptographicOperations.FixedTimeEquals(
                Encoding.UTF8.GetBytes(token), Encoding.UTF8.GetBytes(shown.Trim()));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
