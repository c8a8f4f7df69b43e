using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Cli;

/// <summary>Asks servers with ZooKeeper's four-letter words, which need no session and work without a quorum.</summary>
internal static class FourLetterWords
{
    private const string Refusal = "is not executed because it is not in the whitelist";

    /// <summary>Whether a silo's list of sessions or watches ends early, because it is too long.</summary>
    public static bool IsCutShort(string? answer) =>
        answer is not null && answer.Contains("\nThis list is not complete", StringComparison.Ordinal);

    /// <summary>Sends one word.</summary>
    /// <returns>The answer; null if the server does not allow the word.</returns>
    /// <exception cref="IOException">The server does not answer.</exception>
    public static async Task<string?> AskAsync(
        ConnectionSettings settings, ServerAddress server, string word, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(settings.WordTimeout);
        try
        {
            using Socket socket = await settings.ConnectAsync(server, limit.Token);
            await using Stream stream = await EncryptAsync(new NetworkStream(socket), settings, server, limit.Token);
            if (settings is { IsInNamespace: true, Namespace: { } name })
            {
                await ChooseAsync(stream, name, limit.Token);
            }

            await stream.WriteAsync(Encoding.ASCII.GetBytes(word), limit.Token);
            using var answer = new MemoryStream();
            await stream.CopyToAsync(answer, limit.Token);
            string text = Encoding.UTF8.GetString(answer.GetBuffer(), 0, (int)answer.Length);
            return text.Contains(Refusal, StringComparison.Ordinal) || text.Length == 0 ? null : text;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException("does not answer");
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            throw new IOException("refuses connections");
        }
        catch (SocketException e)
        {
            throw new IOException(e.SocketErrorCode is SocketError.HostNotFound or SocketError.TryAgain
                ? "is not a known host name"
                : $"cannot be reached ({e.SocketErrorCode})");
        }
    }

    /// <summary>The same, but also null if the server does not answer.</summary>
    public static async Task<string?> TryAskAsync(
        ConnectionSettings settings, ServerAddress server, string word, CancellationToken cancellation)
    {
        try
        {
            return await AskAsync(settings, server, word, cancellation);
        }
        catch (IOException)
        {
            // A server that does not know the word may reset the connection.
            return null;
        }
    }

    private static async Task ChooseAsync(Stream stream, string name, CancellationToken cancellation)
    {
        byte[] answer = new byte[NamespaceRequest.AnswerBytes];
        await stream.WriteAsync(new NamespaceRequest(name).ToBytes(), cancellation);
        try
        {
            await stream.ReadExactlyAsync(answer, cancellation);
        }
        catch (IOException e)
        {
            throw new IOException("hangs up", e);
        }

        if (NamespaceRequest.ReadAnswer(answer) != NamespaceAnswer.Chosen)
        {
            throw NoNamespace(name);
        }
    }

    private static UnansweredException NoNamespace(string name) =>
        new($"does not know the namespace {name}", "If it has just started, ask again. Otherwise its log says why.");

    private static async Task<Stream> EncryptAsync(
        Stream stream, ConnectionSettings settings, ServerAddress server, CancellationToken cancellation)
    {
        if (settings.Tls is null)
        {
            return stream;
        }

        SslPolicyErrors found = SslPolicyErrors.None;
        var encrypted = new SslStream(stream);
        try
        {
            await encrypted.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = server.Host,
                    CertificateChainPolicy = settings.Tls.CertificateChainPolicy,
                    ClientCertificates = settings.Tls.ClientCertificates,
                    RemoteCertificateValidationCallback = (_, _, _, errors) =>
                        (found = errors) == SslPolicyErrors.None,
                },
                cancellation);
            return encrypted;
        }
        catch (AuthenticationException e)
        {
            throw Refused(found, e);
        }
    }

    private static UnansweredException Refused(SslPolicyErrors found, AuthenticationException cause) =>
        found.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
            ? new("has a certificate for other names", "Connect with a name from its certificate.")
        : found != SslPolicyErrors.None
            ? new("has a certificate that is not trusted", "Pass the authority that issued it with --ca FILE.")
        : new($"ended the handshake ({cause.Message})", "Its log says why it refuses this certificate, or TLS.");
}

/// <summary>A server does not answer, and there is a specific remedy.</summary>
/// <param name="problem">The problem, worded to follow the server's name.</param>
/// <param name="remedy">What to do about it.</param>
internal sealed class UnansweredException(string problem, string remedy) : IOException(problem)
{
    /// <summary>What to do about it.</summary>
    public string Remedy => remedy;
}
