using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;
using Orleans.Coord.Client;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Clustered;

/// <summary>What became of a question to a member.</summary>
/// <param name="Asked">Where it was asked.</param>
/// <param name="Member">Its answer; null if there was none.</param>
/// <param name="Trouble">Why there was none.</param>
/// <param name="HasOtherKey">Whether the reason is another key, or a certificate that is not trusted.</param>
internal sealed record MemberAnswer(
    ClusterEntry Asked, MemberDescription? Member, string Trouble = "", bool HasOtherKey = false);

/// <summary>Reaches a group through its ports for members, as one of its <see cref="KeyHolders"/>.</summary>
/// <param name="certificates">The members' certificates, or the one that follows from their key.</param>
internal sealed class MemberPorts(PeerCertificates certificates)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5);

    /// <summary>The members' certificates, or the one that follows from their key.</summary>
    public PeerCertificates Certificates => certificates;

    /// <exception cref="StartupException">
    /// The settings have neither a key nor a certificate that can be used.
    /// </exception>
    public static MemberPorts Of(CoordSettings settings)
    {
        if (!PeerSecurity.IsChosen(settings))
        {
            throw new StartupException(
                "The members of a cluster need a key, so that nobody else can pose as one. Create it once with "
                + "`coord key new ensemble.key`, copy it to all machines, and name it with --key or "
                + "Coord:EnsembleKeyFile.");
        }

        PeerSecurity security = PeerSecurity.OfSilos(settings, "the port for members");
        return new MemberPorts(security.Tls ?? security.Key!.Certificates);
    }

    /// <summary>The error for members that do not accept this process.</summary>
    public static StartupException OtherKey(IEnumerable<MemberAnswer> answers) => new(
        $"The ensemble key is not that of {string.Join(" and ", answers.Select(static one => one.Asked.Address))}. "
        + "Copy the key file from a running member. With Coord:PeerTls, compare the authorities. If the key is right, "
        + "those addresses belong to another cluster.");

    /// <summary>Says for each member why it has not answered.</summary>
    public static string TroublesOf(IEnumerable<MemberAnswer> answers) => string.Join("; ", answers.Select(
        static one => $"{one.Asked.Address}: {(one.Member is null ? one.Trouble : "it has no quorum")}"));

    /// <summary>Makes a client connect to the ports for members.</summary>
    /// <param name="options">The client's options.</param>
    /// <param name="addresses">The ports, each as <c>host:port</c>.</param>
    /// <param name="root">The path that the client sees as <c>/</c>; empty for the real one.</param>
    public void Configure(CoordClientOptions options, IEnumerable<string> addresses, string root = "")
    {
        options.ConnectionString = string.Join(',', addresses) + root;
        options.Tls = new SslClientAuthenticationOptions
        {
            TargetHost = EnsembleLogin.ServerName,
            CertificateChainPolicy = CertificateFiles.NewOfflinePolicy(),
            // Callbacks, because a client outlives a certificate that is renewed.
            LocalCertificateSelectionCallback = (_, _, _, _, _) => certificates.Current.Options.Certificate,
            RemoteCertificateValidationCallback =
                (_, shown, chain, _) => certificates.Current.Trust.Refuse(shown, chain) is null,
        };
    }

    /// <summary>Asks members to describe themselves, all at once.</summary>
    public Task<MemberAnswer[]> AskAsync(IEnumerable<ClusterEntry> members, CancellationToken cancelled) =>
        Task.WhenAll(members.Select(member => AskAsync(member, cancelled)));

    private async Task<MemberAnswer> AskAsync(ClusterEntry member, CancellationToken cancelled)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        limit.CancelAfter(_timeout);
        PeerCertificates.State now = certificates.Current;
        string? refusal = null;
        var handshake = new SslClientAuthenticationOptions
        {
            TargetHost = KeyHolders.DescribeName,
            RemoteCertificateValidationCallback =
                (_, shown, chain, _) => (refusal = now.Trust.Refuse(shown, chain)) is null,
        };
        now.Apply(handshake);
        try
        {
            using Socket socket = await Dialling.ConnectAsync(member.Host, member.Port, limit.Token);
            await using var stream = new SslStream(new NetworkStream(socket));
            await stream.AuthenticateAsClientAsync(handshake, limit.Token);
            return new(member, await JsonSerializer.DeserializeAsync<MemberDescription>(
                stream, cancellationToken: limit.Token));
        }
        catch (SocketException e)
        {
            return new(member, null, e.Message);
        }
        catch (OperationCanceledException) when (!cancelled.IsCancellationRequested)
        {
            return new(member, null, $"no answer within {_timeout.TotalSeconds} s");
        }
        catch (Exception e) when (e is AuthenticationException or IOException or JsonException)
        {
            return new(
                member, null,
                refusal ?? $"this is not the port for members (by default {ClusterList.DefaultPort}), or that member "
                    + "has no key, does not trust this one, or runs an older release",
                HasOtherKey: refusal is not null);
        }
    }
}
