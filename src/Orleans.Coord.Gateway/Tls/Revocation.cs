using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Checks whether a trusted certificate was revoked. This follows the handshake, because the authority's server may
/// hang, and .NET blocks a thread while it waits for it.
/// </summary>
internal static class Revocation
{
    private static readonly SemaphoreSlim _threads = new(8);

    /// <summary>Refuses a certificate that is revoked, or whose state cannot be found out.</summary>
    /// <param name="certificate">The client's certificate.</param>
    /// <param name="policy">The policy that it has passed, with its intermediate authorities.</param>
    /// <param name="beforeWaiting">Called if the lists that were downloaded earlier do not clear it.</param>
    /// <param name="deadline">Ends the wait for a thread.</param>
    /// <exception cref="AuthenticationException">The certificate is refused.</exception>
    public static async Task CheckAsync(
        X509Certificate2 certificate, X509ChainPolicy policy, Action beforeWaiting, CancellationToken deadline)
    {
        if (Refuse(certificate, policy, X509RevocationMode.Offline) is null)
        {
            return;
        }

        beforeWaiting();
        await _threads.WaitAsync(deadline);
        string? refusal;
        try
        {
            refusal = await Task.Factory.StartNew(
                () => Refuse(certificate, policy, X509RevocationMode.Online), deadline,
                TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (TaskSchedulerException)
        {
            refusal = "the system allows no further thread to check its certificate";
        }
        finally
        {
            _threads.Release();
        }

        if (refusal is not null)
        {
            throw new AuthenticationException(refusal);
        }
    }

    private static string? Refuse(X509Certificate2 certificate, X509ChainPolicy policy, X509RevocationMode mode)
    {
        policy.RevocationMode = mode;
        using var chain = new X509Chain { ChainPolicy = policy };
        return chain.Build(certificate) ? null : TlsFailure.NotTrusted(certificate, chain);
    }
}
