using System.Net;
using Amazon.S3;
using Amazon.S3.Model;

namespace Orleans.Coord.Migration.Backup;

/// <summary>
/// Copies an object to a stream. Amazon's library repeats a request only until its answer begins. This class also
/// survives an answer that is cut or that stalls: it asks for the rest, for as long as attempts make progress.
/// </summary>
/// <param name="client">The store.</param>
/// <param name="bucket">The object's bucket.</param>
/// <param name="key">The object's key.</param>
/// <param name="target">An empty stream that can seek.</param>
internal sealed class S3Download(IAmazonS3 client, string bucket, string key, Stream target)
{
    private const int MaxAttempts = 4;

    private readonly byte[] _buffer = new byte[1 << 16];
    private string? _version;

    /// <summary>How long a store may send nothing.</summary>
    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(20);

    /// <summary>Copies the object.</summary>
    /// <exception cref="IOException">Several attempts in a row have made no progress, or a write fails.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        long furthest = 0;
        for (int failures = 0; await TryRestAsync(cancellationToken) is { } cause;)
        {
            failures = target.Length > furthest ? 1 : failures + 1;
            furthest = Math.Max(furthest, target.Length);
            if (failures == MaxAttempts)
            {
                throw new IOException($"{key} stops after {target.Length} bytes, in {MaxAttempts} attempts: {cause}");
            }

            await Task.Delay(TimeSpan.FromSeconds((failures - 1) * (failures - 1)), cancellationToken);
        }
    }

    // Returns why the attempt has failed; null if the object is complete.
    private async Task<string?> TryRestAsync(CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        bool isWriting = false;
        try
        {
            limit.CancelAfter(Patience);
            using GetObjectResponse answer = await client.GetObjectAsync(Request(), limit.Token).WaitAsync(limit.Token);
            if (answer.HttpStatusCode != HttpStatusCode.PartialContent)
            {
                target.SetLength(0);
            }

            _version = answer.ETag;
            long end = target.Length + answer.ContentLength;
            while (await answer.ResponseStream.ReadAsync(_buffer, limit.Token) is > 0 and var read)
            {
                isWriting = true;
                await target.WriteAsync(_buffer.AsMemory(0, read), cancellationToken);
                isWriting = false;
                limit.CancelAfter(Patience);
            }

            return target.Length < end ? "the answer ends early" : null;
        }
        catch (AmazonS3Exception e) when (e.StatusCode
            is HttpStatusCode.PreconditionFailed or HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            // Another member has written the same file again, and its bytes may differ.
            target.SetLength(0);
            return "it was replaced meanwhile";
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return $"the store sends nothing for {Patience.TotalSeconds} s";
        }
        catch (Exception e) when (!isWriting
            && e is IOException or HttpRequestException or AmazonS3Exception { StatusCode: >= (HttpStatusCode)500 })
        {
            return e.Message;
        }
    }

    private GetObjectRequest Request() => target.Length == 0
        ? new() { BucketName = bucket, Key = key }
        : new() { BucketName = bucket, Key = key, ByteRange = new($"bytes={target.Length}-"), EtagToMatch = _version };
}
