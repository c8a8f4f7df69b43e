using System.Net;
using System.Security.Cryptography;
using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;
using Amazon.S3;
using Amazon.S3.Model;
using Orleans.Coord.Runtime.Backup;

namespace Orleans.Coord.Migration.Backup;

/// <summary>Backups in a bucket of S3, or of a store that speaks its protocol.</summary>
internal sealed class S3Store : IBackupStore
{
    private const string Scheme = "s3://";

    // A store takes 10,000 parts, so this is enough for 640 GiB.
    private const long PartBytes = 64 << 20;

    private const int AttemptsToList = 3;

    private static readonly TimeSpan _patienceToAbort = TimeSpan.FromSeconds(5);

    private readonly AmazonS3Client _client;
    private readonly string _bucket;
    private readonly string _prefix;

    private S3Store(BackupSettings settings)
    {
        string[] parts = settings.To[Scheme.Length..].Split('/', 2);
        _bucket = parts[0];
        _prefix = parts.Length > 1 && parts[1].Trim('/').Length > 0 ? parts[1].Trim('/') + "/" : "";
        // For all clients of the library, also those that it makes itself to assume a role.
        AWSConfigs.HttpClientFactory = new OffPollingHttp();
        var config = new AmazonS3Config
        {
            // Stores other than Amazon's know neither the newest checksums nor a host name for each bucket. If a body
            // is signed in chunks, some stores keep the signatures as content. So bodies are signed whole.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (settings.S3Endpoint.Length > 0)
        {
            config.ServiceURL = settings.S3Endpoint;
            config.ForcePathStyle = true;
            // The library finds the region in a host name of Amazon's.
            bool isAmazon = new Uri(settings.S3Endpoint).Host.EndsWith(".amazonaws.com", StringComparison.Ordinal);
            config.AuthenticationRegion = ConfiguredRegion() ?? (isAmazon ? null : "us-east-1");
        }

        _client = new AmazonS3Client(config);
    }

    /// <summary>The place that a setting names: a bucket, or a folder.</summary>
    /// <exception cref="StartupException">It names neither.</exception>
    public static IBackupStore Open(BackupSettings settings)
    {
        if (!settings.To.Contains("://", StringComparison.Ordinal))
        {
            return new FolderStore(Path.GetFullPath(settings.To));
        }

        if (!settings.To.StartsWith(Scheme, StringComparison.Ordinal) || settings.To.Length == Scheme.Length)
        {
            throw new StartupException(
                $"Backups cannot go to {settings.To}: name a folder, or s3://BUCKET/PREFIX (Coord:Backup:To).");
        }

        if (settings.To[Scheme.Length..].Split('/')[0].EndsWith("--x-s3", StringComparison.Ordinal))
        {
            throw new StartupException(
                $"Backups cannot go to {settings.To}: a directory bucket does not list its objects in order, and a "
                + "restore needs that. Use a general purpose bucket (Coord:Backup:To).");
        }

        if (settings.S3Endpoint.Length > 0
            && !(Uri.TryCreate(settings.S3Endpoint, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"))
        {
            throw new StartupException(
                $"The store's address is '{settings.S3Endpoint}'; it must be https://HOST:PORT or http://HOST:PORT "
                + "(Coord:Backup:S3Endpoint).");
        }

        try
        {
            return new S3Store(settings);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The library has many kinds of exception for a wrong profile.
            string advice = e.Message.Contains("RegionEndpoint", StringComparison.Ordinal)
                ? "Set AWS_REGION, or Coord:Backup:S3Endpoint."
                : "Check the variables AWS_… and the profile.";
            throw new StartupException($"{settings.To} cannot be opened: {Causes(e)}. {advice}", e);
        }
    }

    /// <inheritdoc/>
    public Task ListAsync(string? after, Action<string> found, CancellationToken cancellationToken) =>
        DoingAsync(
            async () =>
            {
                var request = new ListObjectsV2Request
                {
                    BucketName = _bucket, Prefix = _prefix, StartAfter = after is null ? null : _prefix + after,
                };
                for (bool more = true; more;)
                {
                    ListObjectsV2Response page = await ListPageAsync(request, cancellationToken);
                    page.S3Objects?.ForEach(one => found(one.Key[_prefix.Length..]));
                    request.ContinuationToken = page.NextContinuationToken;
                    // The backups of namespaces sort after all lines, and may be many times as many files.
                    more = page.IsTruncated == true && page.S3Objects?.Exists(
                        one => one.Key.StartsWith(_prefix + "namespaces/", StringComparison.Ordinal)) != true;
                }
            },
            cancellationToken);

    /// <inheritdoc/>
    public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) =>
        DoingAsync(() => PutAndCheckAsync(name, content, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public Task GetAsync(string name, Stream target, CancellationToken cancellationToken) => DoingAsync(
        () => new S3Download(_client, _bucket, _prefix + name, target).RunAsync(cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancellationToken) => DoingAsync(
        () => _client.DeleteObjectAsync(_bucket, _prefix + name, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    // As Amazon's tools find it, but without asking the machine: this store may be anywhere.
    private static string? ConfiguredRegion()
    {
        static string? Variable(string name) =>
            Environment.GetEnvironmentVariable(name)?.Trim() is { Length: > 0 } value ? value : null;

        return Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION")
            ?? (new CredentialProfileStoreChain().TryGetProfile(Variable("AWS_PROFILE") ?? "default", out var profile)
                ? profile.Region?.SystemName
                : null);
    }

    // A bucket with Object Lock takes no upload without a checksum, and this is the one that every store knows.
    private static async Task<string> Md5Async(Stream content, long start, long length, CancellationToken cancellation)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        byte[] buffer = new byte[1 << 16];
        content.Position = start;
        for (long left = length; left > 0; left -= buffer.Length)
        {
            Memory<byte> some = buffer.AsMemory(0, (int)Math.Min(left, buffer.Length));
            await content.ReadExactlyAsync(some, cancellation);
            hash.AppendData(some.Span);
        }

        content.Position = start;
        return Convert.ToBase64String(hash.GetHashAndReset());
    }

    private static string Causes(Exception e) =>
        e.InnerException is { } inner && !e.Message.Contains(inner.Message, StringComparison.Ordinal)
            ? $"{e.Message.Trim().TrimEnd('.')}: {Causes(inner)}"
            : e.Message.Trim().TrimEnd('.');

    private static string AdviceFor(Exception e) => e switch
    {
        AmazonS3Exception { ErrorCode: "NoSuchKey" } => "The file was deleted meanwhile. Try again.",
        AmazonS3Exception { StatusCode: HttpStatusCode.NotFound } => "Create the bucket.",
        AmazonS3Exception { StatusCode: >= HttpStatusCode.Ambiguous and < HttpStatusCode.BadRequest }
            or AmazonS3Exception { ErrorCode: "AuthorizationHeaderMalformed" } =>
            "The bucket is elsewhere. Set AWS_REGION to its region, or name its address as the S3 endpoint.",
        AmazonS3Exception { StatusCode: HttpStatusCode.Forbidden } =>
            "Allow these credentials to list, read, write and delete there.",
        AmazonS3Exception => "The store's log may say more.",
        HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            "If the store's certificate is from an authority of your own, name that one's file in AWS_CA_BUNDLE.",
        HttpRequestException or TimeoutException or OperationCanceledException or IOException
            and not (FileNotFoundException or DirectoryNotFoundException) =>
            "Check whether it can be reached from here.",
        _ => "Check the credentials: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile, or a role.",
    };

    private async Task<ListObjectsV2Response> ListPageAsync(
        ListObjectsV2Request request, CancellationToken cancellation)
    {
        for (int attempt = 1; attempt <= AttemptsToList; attempt++)
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            limit.CancelAfter(attempt * S3Download.Patience);
            try
            {
                return await _client.ListObjectsV2Async(request, limit.Token).WaitAsync(limit.Token);
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // The library repeats a request that fails, but not one that stalls.
            }
        }

        throw new TimeoutException($"The store has not answered {AttemptsToList} requests for its list");
    }

    private async Task PutAndCheckAsync(string name, Stream content, CancellationToken cancellationToken)
    {
        string key = _prefix + name;
        long length = content.Length;
        await (length <= PartBytes
            ? _client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = _bucket, Key = key, InputStream = content, AutoCloseStream = false,
                    UseChunkEncoding = false, MD5Digest = await Md5Async(content, 0, length, cancellationToken),
                },
                cancellationToken)
            : PutInPartsAsync(key, content, cancellationToken));
        GetObjectMetadataResponse kept = await _client.GetObjectMetadataAsync(_bucket, key, cancellationToken);
        if (kept.ContentLength != length)
        {
            // Otherwise the next listing would count it as a backup.
            await DeleteAsync(name, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new BackupException(
                $"{Scheme}{_bucket}/{key}: the store keeps {kept.ContentLength} bytes, but was sent {length}. It "
                + "cannot keep backups. Use another store, or a newer version of it.");
        }
    }

    private async Task PutInPartsAsync(string key, Stream content, CancellationToken cancellationToken)
    {
        InitiateMultipartUploadResponse upload =
            await _client.InitiateMultipartUploadAsync(_bucket, key, cancellationToken);
        try
        {
            List<PartETag> parts = [];
            for (long sent = 0; sent < content.Length; sent += PartBytes)
            {
                long size = Math.Min(PartBytes, content.Length - sent);
                UploadPartResponse part = await _client.UploadPartAsync(
                    new UploadPartRequest
                    {
                        BucketName = _bucket, Key = key, UploadId = upload.UploadId, PartNumber = parts.Count + 1,
                        InputStream = content, PartSize = size, UseChunkEncoding = false,
                        MD5Digest = await Md5Async(content, sent, size, cancellationToken),
                    },
                    cancellationToken);
                parts.Add(new PartETag(parts.Count + 1, part.ETag));
            }

            await _client.CompleteMultipartUploadAsync(
                new CompleteMultipartUploadRequest
                {
                    BucketName = _bucket, Key = key, UploadId = upload.UploadId, PartETags = parts,
                },
                cancellationToken);
        }
        catch
        {
            // The store would keep incomplete parts for ever, and charge for them.
            using var patience = new CancellationTokenSource(_patienceToAbort);
            Task abort = _client.AbortMultipartUploadAsync(_bucket, key, upload.UploadId, patience.Token);
            await abort.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    private async Task DoingAsync(Func<Task> work, CancellationToken cancellationToken)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (e is not BackupException && !cancellationToken.IsCancellationRequested)
        {
            // Each source of credentials throws its own kinds of exception.
            throw new BackupException($"{Scheme}{_bucket}/{_prefix}: {Causes(e)}. {AdviceFor(e)}", e);
        }
        catch (Exception) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
    }
}
