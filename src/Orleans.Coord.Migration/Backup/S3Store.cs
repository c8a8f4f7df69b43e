using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Orleans.Coord.Server.Backup;

namespace Orleans.Coord.Migration.Backup;

/// <summary>Backups in a bucket of S3, or of a store that speaks its protocol.</summary>
internal sealed class S3Store : IBackupStore
{
    private const string Scheme = "s3://";

    // A store takes 10,000 parts, so this is enough for 640 GiB.
    private const long PartBytes = 64 << 20;

    private static readonly TimeSpan _patienceToAbort = TimeSpan.FromSeconds(5);

    private readonly AmazonS3Client _client;
    private readonly string _bucket;
    private readonly string _prefix;

    private S3Store(BackupSettings settings)
    {
        string[] parts = settings.To[Scheme.Length..].Split('/', 2);
        _bucket = parts[0];
        _prefix = parts.Length > 1 && parts[1].Trim('/').Length > 0 ? parts[1].Trim('/') + "/" : "";
        var config = new AmazonS3Config
        {
            // Stores other than Amazon's know neither the newest checksums nor a host name for each bucket. If a body
            // is signed in chunks, some stores keep the signatures as content. So bodies are signed whole.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            HttpClientFactory = new OffPollingHttp(),
        };
        if (settings.S3Endpoint.Length > 0)
        {
            config.ServiceURL = settings.S3Endpoint;
            config.ForcePathStyle = true;
            config.AuthenticationRegion = Environment.GetEnvironmentVariable("AWS_REGION") ?? "us-east-1";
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

        try
        {
            return new S3Store(settings);
        }
        catch (AmazonClientException e)
        {
            throw new StartupException(
                $"{settings.To} cannot be opened: {e.Message} Set AWS_REGION, or Coord:Backup:S3Endpoint.", e);
        }
    }

    /// <inheritdoc/>
    public Task ListAsync(Action<string> found, CancellationToken cancellationToken) => DoingAsync(async () =>
    {
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = _prefix };
        bool more = true;
        while (more)
        {
            ListObjectsV2Response page = await _client.ListObjectsV2Async(request, cancellationToken);
            page.S3Objects?.ForEach(one => found(one.Key[_prefix.Length..]));
            request.ContinuationToken = page.NextContinuationToken;
            more = page.IsTruncated == true;
        }

        return true;
    });

    /// <inheritdoc/>
    public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) => DoingAsync(async () =>
    {
        string key = _prefix + name;
        long length = content.Length;
        await (length <= PartBytes
            ? _client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = _bucket, Key = key, InputStream = content, AutoCloseStream = false,
                    UseChunkEncoding = false,
                },
                cancellationToken)
            : PutInPartsAsync(key, content, cancellationToken));
        GetObjectMetadataResponse kept = await _client.GetObjectMetadataAsync(_bucket, key, cancellationToken);
        if (kept.ContentLength == length)
        {
            return true;
        }

        // Otherwise the next listing would count it as a backup.
        await DeleteAsync(name, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        throw new BackupException(
            $"{Scheme}{_bucket}/{key}: the store keeps {kept.ContentLength} bytes, but was sent {length}. It cannot "
            + "keep backups. Use another store, or a newer version of it.");
    });

    /// <inheritdoc/>
    public Task<Stream> OpenAsync(string name, CancellationToken cancellationToken) => DoingAsync(async () =>
        (await _client.GetObjectAsync(_bucket, _prefix + name, cancellationToken)).ResponseStream);

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancellationToken) => DoingAsync(
        () => _client.DeleteObjectAsync(_bucket, _prefix + name, cancellationToken));

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private async Task PutInPartsAsync(string key, Stream content, CancellationToken cancellationToken)
    {
        InitiateMultipartUploadResponse upload =
            await _client.InitiateMultipartUploadAsync(_bucket, key, cancellationToken);
        try
        {
            List<PartETag> parts = [];
            for (long sent = 0; sent < content.Length; sent += PartBytes)
            {
                content.Position = sent;
                UploadPartResponse part = await _client.UploadPartAsync(
                    new UploadPartRequest
                    {
                        BucketName = _bucket, Key = key, UploadId = upload.UploadId, PartNumber = parts.Count + 1,
                        InputStream = content, PartSize = Math.Min(PartBytes, content.Length - sent),
                        UseChunkEncoding = false,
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

    private async Task<T> DoingAsync<T>(Func<Task<T>> work)
    {
        try
        {
            return await work();
        }
        catch (Exception e) when (e is AmazonClientException or AmazonServiceException or HttpRequestException
            or IOException or TimeoutException)
        {
            string advice = e is AmazonS3Exception { StatusCode: System.Net.HttpStatusCode.NotFound }
                ? "Create the bucket."
                : e is AmazonServiceException { StatusCode: System.Net.HttpStatusCode.Forbidden }
                ? "Allow these credentials to list, read, write and delete there."
                : e is AmazonClientException
                ? "If it asks for credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the machine a "
                    + "role."
                : "Check whether it can be reached from here.";
            throw new BackupException($"{Scheme}{_bucket}/{_prefix}: {e.Message.TrimEnd('.')}. {advice}", e);
        }
    }
}
