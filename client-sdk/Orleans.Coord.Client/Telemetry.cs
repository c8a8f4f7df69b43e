using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>
/// Metrics and traces under the name <c>Orleans.Coord</c>, named by OpenTelemetry's conventions for remote procedure
/// calls. Those may still change, but these names stay. Without a listener a request only checks two flags.
/// </summary>
internal static class Telemetry
{
    public static readonly ActivitySource Source = new(CoordClient.TelemetryName);
    public static readonly Meter Meter = new(CoordClient.TelemetryName);

    private const string System = "coord";
    private const string SystemTag = "rpc.system.name";
    private const string MethodTag = "rpc.method";
    private const string StatusTag = "rpc.response.status_code";
    private const string AddressTag = "server.address";
    private const string PortTag = "server.port";
    private const string ErrorTag = "error.type";

    // The conventions' own buckets start at 5 ms. Most requests here take less than that.
    private static readonly double[] Buckets =
    [
        0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10,
        30,
    ];

    private static readonly ConcurrentDictionary<OpCode, string> Methods = new();
    private static readonly Histogram<double> Duration = Meter.CreateHistogram<double>(
        "rpc.client.call.duration", "s", "Duration of requests, including waits and repeats", tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = Buckets });

    private static readonly Counter<long> Connections = Meter.CreateCounter<long>(
        "coord.client.connections", "{connection}", "Connections that attached a session");

    private static readonly Counter<long> LostSessions = Meter.CreateCounter<long>(
        "coord.client.sessions.lost", "{session}", "Sessions that expired");

    private static readonly Counter<long> Repeats = Meter.CreateCounter<long>(
        "coord.client.requests.repeated", "{request}", "Requests that were sent again on a new connection");

    /// <summary>Whether anything listens to the metrics or traces.</summary>
    public static bool IsOn => Duration.Enabled || Source.HasListeners();

    /// <summary>The value of the tag <c>error.type</c>.</summary>
    public static string? TypeOf(Exception error) =>
        error is CoordException coord ? coord.Code.ToString() : error.GetType().FullName;

    public static void Connected() => Connections.Add(1);

    public static void SessionWasLost() => LostSessions.Add(1);

    public static void Repeated(int requests) => Repeats.Add(requests);

    /// <summary>Begins to measure and trace a request.</summary>
    public static Call Begin(Request request, Session session) =>
        new(Methods.GetOrAdd(request.Code, static code => $"{System}/{code}"), request, session);

    /// <summary>One observed request, until it is disposed.</summary>
    internal sealed class Call : IDisposable
    {
        private readonly string _method;
        private readonly Session _session;
        private readonly long _start = Stopwatch.GetTimestamp();
        private readonly Activity? _activity;
        private string? _status;
        private string? _error;

        public Call(string method, Request request, Session session)
        {
            _method = method;
            _session = session;
            _activity = Source.StartActivity(method, ActivityKind.Client);
            _activity?.SetTag("coord.path", request.Path);
            request.Trace = _activity is { Recorded: true } ? _activity.Context : null;
        }

        public void Ended(CoordErrorCode code)
        {
            _status = code.ToString();
            _error = ErrorCodes.IsError(code) ? _status : null;
        }

        public void Failed(Exception error) => _error = TypeOf(error);

        public void Dispose()
        {
            var tags = new TagList { { SystemTag, System }, { MethodTag, _method } };
            // The server that answered, or the last one tried.
            if (_session is { Server: { } server, Options.HasCallback: false })
            {
                tags.Add(AddressTag, server.Host);
                tags.Add(PortTag, server.Port);
            }

            if (_status is not null)
            {
                tags.Add(StatusTag, _status);
            }

            if (_error is not null)
            {
                tags.Add(ErrorTag, _error);
                _activity?.SetStatus(ActivityStatusCode.Error);
            }

            foreach (KeyValuePair<string, object?> tag in _activity is null ? default : tags)
            {
                _activity!.SetTag(tag.Key, tag.Value);
            }

            Duration.Record(Stopwatch.GetElapsedTime(_start).TotalSeconds, tags);
            _activity?.Dispose();
        }
    }
}
