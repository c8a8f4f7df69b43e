using System.Diagnostics;
using System.Globalization;
using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>
/// The audit log. It records who changed what, and whose requests were refused. When its file is large, it starts a new
/// one. The replica's turns only build the lines, and another thread writes them. If the disk cannot keep up, lines are
/// dropped and counted.
/// </summary>
internal sealed partial class AuditLog : IAsyncDisposable
{
    /// <summary>The largest size of a file.</summary>
    public const long MaxFileBytes = 64L << 20;

    /// <summary>How many older files are kept beside the newest.</summary>
    public const int OlderFiles = 4;

    private const int MostWaitingBytes = 8 << 20;

    // New memory would cost more than all the rest, so a busy silo keeps it.
    private const int KeptBytes = 4 << 20;

    // The writer gets so many lines at once, or what there is after the pause. Each byte of a large write costs less.
    private const int ManyBytes = 1 << 20;
    private static readonly long _pause = Stopwatch.Frequency / 4;
    private static readonly TimeSpan _retry = TimeSpan.FromSeconds(5);

    // The lines of the replica's turns. Only these use them, until the replica has stopped.
    private readonly AuditLines _turns = new();
    private long _handedOver;

    private readonly AuditLines _others = new();
    private readonly ILogger _logger;
    private readonly string _file;
    private readonly long _maxFileBytes;
    private readonly Task _writing;
    private readonly Lock _gate = new();
    private readonly AutoResetEvent _isThere = new(false);

    private readonly JuteWriter _waiting = new();
    private readonly JuteWriter _taken = new();

    private long _lost;
    private long _toldLost;
    private bool _ends;

    private AuditLog(string file, AuditFile output, ILogger logger, long maxFileBytes)
    {
        (_file, _logger, _maxFileBytes) = (file, logger, maxFileBytes);
        _others.Add("serverStart", ("result", "success"));
        _others.MoveTo(_taken);
        // Uses a thread of its own, because waking one of the pool so often would cost more than the writing.
        _writing = Task.Factory.StartNew(
            () => Write(output), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Opens the log that the settings name; null for none.</summary>
    /// <exception cref="StartupException">The file cannot be written.</exception>
    public static AuditLog? Open(CoordSettings settings, ILoggerFactory loggers) => settings.AuditLog.Length == 0
        ? null
        : Open(
            Path.Combine(Path.GetFullPath(settings.DataDirectory), settings.AuditLog),
            loggers.CreateLogger("Orleans.Coord.Requests"));

    /// <summary>Opens a log. If the file exists, new lines are appended.</summary>
    /// <param name="file">The file.</param>
    /// <param name="logger">Receives failures to write.</param>
    /// <param name="maxFileBytes">The size at which a new file is started.</param>
    /// <exception cref="StartupException">The file cannot be written.</exception>
    public static AuditLog Open(string file, ILogger logger, long maxFileBytes = MaxFileBytes)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            return new AuditLog(file, AuditFile.Open(file), logger, maxFileBytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(
                $"The audit log {file} cannot be written ({e.Message}). Set Coord:AuditLog to another file.", e);
        }
    }

    /// <summary>How many lines are missing. Any thread may ask.</summary>
    public long LostLines => Volatile.Read(ref _lost);

    /// <summary>Notes an answered request. Call it in the replica's turn.</summary>
    public void Note(in AnsweredRequest request)
    {
        if (!AuditLines.Concerns(request))
        {
            return;
        }

        _turns.Add(request);
        if (_turns.Length >= KeptBytes)
        {
            // One turn may answer many thousands of requests.
            lock (_gate)
            {
                HandOver(_turns);
            }
        }
    }

    /// <summary>Notes that a session has expired. Call it in the replica's turn.</summary>
    public void NoteExpired(long sessionId) => _turns.Add(
        "sessionExpired", ("session", string.Create(CultureInfo.InvariantCulture, $"0x{sessionId:x}")),
        ("result", "success"));

    /// <summary>
    /// Hands the lines to the writer, unless they are few and it got some just now. Then a later turn does it, and a
    /// replica has several each second. Call it at the end of each turn.
    /// </summary>
    /// <param name="now">The time in ticks of <see cref="Stopwatch"/>.</param>
    public void EndTurn(long now)
    {
        if (_turns.Length == 0)
        {
            return;
        }

        _turns.EndTurn();
        if (now - _handedOver >= _pause || _turns.Length >= ManyBytes)
        {
            _handedOver = now;
            lock (_gate)
            {
                HandOver(_turns);
            }
        }
    }

    /// <summary>Notes that somebody asked the admin server for a change. Any thread may call it.</summary>
    public void NoteAdmin(IPAddress client, string command, bool isGranted) => Note(
        "admin", ("ip", (client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client).ToString()), ("command", command),
        ("result", isGranted ? "success" : "failure"));

    /// <summary>Writes the remaining lines, and closes the file. Call it when the replica has stopped.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            // However many lines wait, these are written, too.
            _turns.MoveTo(_waiting);
            _others.Add("serverStop", ("result", "success"));
            _others.MoveTo(_waiting);
            _ends = true;
        }

        _isThere.Set();
        await _writing;
        _isThere.Dispose();
    }

    private void Note(string operation, params ReadOnlySpan<(string Name, string Value)> more)
    {
        lock (_gate)
        {
            _others.Add(operation, more);
            HandOver(_others);
        }
    }

    private void HandOver(AuditLines lines)
    {
        if (_ends || _waiting.Length >= MostWaitingBytes)
        {
            _lost += lines.Drop();
            return;
        }

        // Only the first lines wake the writer.
        if (_waiting.Length == 0)
        {
            _isThere.Set();
        }

        lines.MoveTo(_waiting);
    }

    private void Write(AuditFile? output)
    {
        long retryAt = 0;
        bool ends = false;
        while (true)
        {
            try
            {
                output ??= Environment.TickCount64 >= retryAt ? AuditFile.Open(_file) : null;
                if (output is not null)
                {
                    WriteTaken(ref output);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                CannotWrite(_logger, _file, e.Message);
                Close(output);
                output = null;
                retryAt = Environment.TickCount64 + (long)_retry.TotalMilliseconds;
            }

            if (ends)
            {
                break;
            }

            _isThere.WaitOne();
            ends = Volatile.Read(ref _ends);
            Take(isLost: output is null);
        }

        Close(output);
    }

    /// <summary>Takes the waiting lines. The ones taken before are written, or lost.</summary>
    private void Take(bool isLost)
    {
        int notWritten = isLost ? _taken.Written.Count((byte)'\n') : 0;
        _taken.Clear(KeptBytes);
        long lost;
        lock (_gate)
        {
            _taken.Exchange(_waiting);
            _lost += notWritten;
            lost = isLost ? 0 : _lost - _toldLost;
            _toldLost += lost;
        }

        if (lost > 0)
        {
            var late = new AuditLines();
            late.Add("linesLost", ("count", lost.ToString(CultureInfo.InvariantCulture)));
            late.MoveTo(_taken);
            LinesAreLost(_logger, _file, lost);
        }
    }

    // The caller must know which file is open, even if the write fails.
    private void WriteTaken(ref AuditFile output)
    {
        bool isFull = output.Length > 0 && output.Length + _taken.Length > _maxFileBytes;
        output = isFull ? Turn(output) : output;
        output.Append(_taken.Written);
    }

    // The newest of the older files is .1.
    private AuditFile Turn(AuditFile output)
    {
        output.Dispose();
        File.Delete($"{_file}.{OlderFiles}");
        for (int i = OlderFiles; i > 0; i--)
        {
            string newer = i == 1 ? _file : $"{_file}.{i - 1}";
            if (File.Exists(newer))
            {
                File.Move(newer, $"{_file}.{i}");
            }
        }

        return AuditFile.Open(_file);
    }

    private static void Close(AuditFile? output)
    {
        try
        {
            output?.Dispose();
        }
        catch (IOException)
        {
            // The log already says that the file cannot be written.
        }
    }

    [LoggerMessage(
        441, LogLevel.Error,
        "The audit log {File} cannot be written: {Reason}. Clients are still served, but their changes are not "
        + "recorded. Free some space, or fix the file's permissions. The silo tries again every few seconds")]
    private static partial void CannotWrite(ILogger logger, string file, string reason);

    [LoggerMessage(
        442, LogLevel.Warning,
        "The audit log {File} lacks {Count} lines, because its disk was too slow or could not be written. Clients were "
        + "served all the time. If this happens again, set Coord:AuditLog to a file on a faster disk")]
    private static partial void LinesAreLost(ILogger logger, string file, long count);
}
