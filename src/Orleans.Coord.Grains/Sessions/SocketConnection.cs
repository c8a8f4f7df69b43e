using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>A connection that another silo has accepted, as this silo's gateway takes it.</summary>
/// <param name="Address">Where its client has connected from.</param>
/// <param name="Identities">What the connection proves.</param>
/// <param name="Requests">The client's bytes. They end when the client closes.</param>
/// <param name="Replies">Takes the replica's bytes.</param>
/// <param name="Broken">Cancelled when the connection is no longer carried.</param>
internal sealed record CarriedClient(
    IPEndPoint Address, IReadOnlyList<(string Scheme, string Id)> Identities, Stream Requests, Stream Replies,
    CancellationToken Broken);

/// <summary>
/// Joins a session grain to the replica's gateway. So a carried socket meets the same limits, and gets the same
/// answers, as one that connects there itself.
/// </summary>
/// <param name="output">Takes the replies.</param>
[SuppressMessage("Design", "CA1001", Justification = "Neither the token source nor the semaphore has a handle.")]
internal sealed class SocketConnection(OutputLog output)
{
    private static readonly PipeOptions _ofRequests = new(useSynchronizationContext: false);

    // The thread that writes a reply also moves it into the output, and the pipe keeps only that one write.
    private static readonly PipeOptions _ofReplies = new(
        readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 1, resumeWriterThreshold: 1,
        useSynchronizationContext: false);

    private readonly Pipe _requests = new(_ofRequests);
    private readonly Pipe _replies = new(_ofReplies);
    private readonly CancellationTokenSource _broken = new();
    private readonly SemaphoreSlim _confirmed = new(0);

    /// <summary>Completes when the gateway has room for more of the client's bytes.</summary>
    public Task Room { get; private set; } = Task.CompletedTask;

    /// <summary>Gives the connection to a gateway. Returns false if none takes it.</summary>
    public bool TryOpen(CarriedSocket socket, Func<CarriedClient, bool> serve)
    {
        bool isOpen = serve(new CarriedClient(
            IPEndPoint.Parse(socket.Address), socket.Identities, _requests.Reader.AsStream(),
            _replies.Writer.AsStream(), _broken.Token));
        (isOpen ? PassRepliesAsync() : Task.CompletedTask).Ignore();
        return isOpen;
    }

    /// <summary>Passes on the client's bytes. None mean that it has closed its half.</summary>
    public void Post(byte[] bytes) => Room = bytes.Length > 0
        ? _requests.Writer.WriteAsync(bytes).AsTask()
        : _requests.Writer.CompleteAsync().AsTask();

    /// <summary>The client has confirmed outputs.</summary>
    public void CountOutput()
    {
        if (_confirmed.CurrentCount == 0)
        {
            _confirmed.Release();
        }
    }

    /// <summary>Ends it. The gateway then ends both pipes, and with them the calls that wait.</summary>
    public void Abort() => _ = _broken.CancelAsync();

    private async Task PassRepliesAsync()
    {
        for (ReadResult read = default; !read.IsCompleted; _replies.Reader.AdvanceTo(read.Buffer.End))
        {
            while (output.UnreadBytes >= CarriedSocket.ConfirmBytes)
            {
                await _confirmed.WaitAsync(_broken.Token).ConfigureAwait(false);
            }

            read = await _replies.Reader.ReadAsync().ConfigureAwait(false);
            if (!read.Buffer.IsEmpty)
            {
                output.Add(read.Buffer.IsSingleSegment ? read.Buffer.FirstSpan : read.Buffer.ToArray());
            }
        }

        output.End();
    }
}
