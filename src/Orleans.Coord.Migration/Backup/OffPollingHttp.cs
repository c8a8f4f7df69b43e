using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Amazon.Runtime;
using Orleans.Coord.Runtime.Backup;

namespace Orleans.Coord.Migration.Backup;

/// <summary>
/// HTTP that does its work in the thread pool. A silo handles a socket's event on the thread that polls all sockets,
/// which is quick for clients' requests. But a library's work there would keep all clients waiting.
/// </summary>
internal sealed class OffPollingHttp : HttpClientFactory
{
    // The library applies this variable only to its own HTTP clients.
    private readonly X509ChainPolicy? _trust = TrustOf(Environment.GetEnvironmentVariable("AWS_CA_BUNDLE")?.Trim());

    /// <inheritdoc/>
    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => new(new Redirects(new SocketsHttpHandler
    {
        // .NET would follow a redirect without the signature.
        AllowAutoRedirect = false,
        SslOptions = { CertificateChainPolicy = _trust?.Clone() },
        ConnectCallback = static async (context, cancellationToken) =>
        {
            Socket socket =
                await Dialling.ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancellationToken);
            await Task.Yield();
            return new Hopping(socket);
        },
    }))
    {
        // The default, 100 s, is too short for a part of a snapshot on a slow link.
        Timeout = TimeSpan.FromMinutes(10),
    };

    // As in Amazon's tools, the file replaces the machine's authorities.
    private static X509ChainPolicy? TrustOf(string? file)
    {
        if (string.IsNullOrEmpty(file))
        {
            return null;
        }

        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPem(File.Exists(file) ? File.ReadAllText(file) : "");
        return trust.CustomTrustStore.Count > 0
            ? trust
            : throw new CryptographicException($"AWS_CA_BUNDLE is {file}, which is no file with certificates in PEM");
    }

    // Amazon's library signs a request again for another host of Amazon's. Whether any other host may have the backups
    // and the credentials is for the operator to say.
    private sealed class Redirects(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            HttpResponseMessage answer = await base.SendAsync(request, cancellationToken);
            Uri? to = (int)answer.StatusCode is >= 300 and < 400 && answer.Headers.Location is { } location
                ? new Uri(request.RequestUri!, location)
                : null;
            if (to is null || to.Host.EndsWith(".amazonaws.com", StringComparison.Ordinal))
            {
                return answer;
            }

            answer.Dispose();
            throw new BackupException(
                $"The store at {request.RequestUri!.Authority} redirects to {to.GetLeftPart(UriPartial.Authority)}. If "
                + "the bucket is there, name that address in Coord:Backup:S3Endpoint or --s3-endpoint.");
        }
    }

    // Each operation ends on a thread of the pool.
    private sealed class Hopping(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            int read = await base.ReadAsync(buffer, cancellationToken);
            await Task.Yield();
            return read;
        }

        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await base.WriteAsync(buffer, cancellationToken);
            await Task.Yield();
        }
    }
}
