using System.Globalization;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Simulation;

/// <summary>
/// A client's numbered writes (docs/reference/protocol.md). It sends what has no answer yet again on each new
/// connection, with its number. It also asks for what it knows: results that are kept or dropped, numbers that it
/// passed over, and what must be refused.
/// </summary>
internal sealed class ClientNumbers
{
    private const int Remembered = 8;
    private const int FarAhead = 5000;
    private const int NumberWindow = 1024;
    private readonly SimClient _client;
    private readonly bool _isUsed;
    private readonly int _seenLate;
    private readonly List<SimRequest> _unanswered = [];
    private readonly List<SimRequest> _answered = [];
    private long _lastNumber;
    private long _passedOver;
    private long _saidLowest = 1;
    private long _tookLowest = 1;

    // The group's feature level is too low as yet: on the next connection the client looks again.
    private bool _doesWithout;

    public ClientNumbers(SimClient client)
    {
        _client = client;
        _isUsed = client.Extras.OneIn(2);
        _seenLate = client.Extras.Pick(0, 1, 6);
    }

    /// <summary>Whether each write has an answer.</summary>
    public bool AllAnswered => _unanswered.Count == 0;

    /// <summary>Whether the server may have dropped a number's result: it was told that nobody needs it.</summary>
    public bool MayBeForgotten(long number) => number < _saidLowest;

    /// <summary>Whether the server must have dropped it: the entry that told so was answered.</summary>
    public bool MustBeForgotten(long number) => number < _tookLowest;

    /// <summary>
    /// The next write's number; 0 for none. The lock's requests and the operator's go without, so that both kinds are
    /// mixed.
    /// </summary>
    public long Next(OpCode op, Purpose purpose) => _isUsed && !_doesWithout
        && purpose is Purpose.Plain or Purpose.Register
        && op is OpCode.Create or OpCode.Create2 or OpCode.SetData or OpCode.Delete or OpCode.Multi
        ? ++_lastNumber
        : 0;

    /// <summary>A numbered write is about to be sent for the first time.</summary>
    public void OnAsked(SimRequest request)
    {
        _unanswered.Add(request);
        request.Lowest = LowestFor(request.Number);
    }

    /// <summary>On a new connection, the client tries numbers again.</summary>
    public void OnWelcomed() => _doesWithout = false;

    // A client may be slow to say what it has seen.
    private long LowestFor(long number)
    {
        long needed = _unanswered.Count > 0 ? _unanswered[0].Number : number;
        long lowest = Math.Max(1, Math.Min(number, needed - _seenLate));
        _saidLowest = Math.Max(_saidLowest, lowest);
        return lowest;
    }

    /// <summary>Puts a numbered write on the wire.</summary>
    public void Frame(SimRequest request)
    {
        request.Sends++;
        var body = new JuteWriter(request.Body.Length + 20);
        body.WriteLong(request.Number);
        body.WriteLong(request.Lowest);
        body.WriteInt((int)request.Op);
        body.WriteRaw(request.Body);
        _client.Frame(request.Xid, OpCode.Numbered, body.Written);
    }

    /// <summary>
    /// Sends what has no answer again, in its order and before new requests. What was sent before may still be on its
    /// way.
    /// </summary>
    public void SendUnansweredAgain()
    {
        foreach (SimRequest request in _unanswered)
        {
            request.Xid = _client.NextXid();
            request.Lowest = LowestFor(request.Number);
            request.IsDoubled = false;
            _client.Ask(request);
            if (_client.Extras.OneIn(4))
            {
                Repeat(request, isUnderWay: true);
            }
        }

        if (_answered.Count > 0 && _client.Extras.OneIn(2))
        {
            Repeat(_client.Extras.PickOf(_answered), isUnderWay: false);
        }
    }

    /// <summary>Now and then asks for something whose answer the client knows.</summary>
    public void Probe()
    {
        if (!_isUsed || _doesWithout || !_client.Extras.OneIn(4))
        {
            return;
        }

        switch (_client.Extras.Below(6))
        {
            case 0 or 1 when _answered.Count > 0:
                Repeat(_client.Extras.PickOf(_answered), isUnderWay: false);
                break;
            case 2 when _unanswered.Count > 0:
                Repeat(_client.Extras.PickOf(_unanswered), isUnderWay: true);
                break;
            case 3:
                _passedOver = ++_lastNumber;
                break;
            case 4 when _passedOver > 0:
                Probe(_passedOver, LowestFor(_passedOver));
                break;
            case 5:
                ProbeBadly();
                break;
        }
    }

    private void Repeat(SimRequest request, bool isUnderWay)
    {
        request.IsDoubled |= isUnderWay;
        _client.Ask(new SimRequest
        {
            Xid = _client.NextXid(),
            Op = request.Op,
            Body = request.Body,
            Path = request.Path,
            Number = request.Number,
            Lowest = LowestFor(request.Number),
            Sends = 1,
            IsProbe = true,
            IsDoubled = isUnderWay,
        });
    }

    // Numbers out of range, and what cannot be numbered.
    private void ProbeBadly()
    {
        long number = _lastNumber + FarAhead;
        switch (_client.Extras.Below(4))
        {
            case 0:
                Probe(number, 0);
                break;
            case 1:
                Probe(number, number + 1);
                break;
            case 2:
                Probe(number, number - NumberWindow);
                break;
            default:
                Probe(number, number, OpCode.CloseSession);
                break;
        }
    }

    private void Probe(long number, long lowest, OpCode op = OpCode.Create)
    {
        string path = string.Create(CultureInfo.InvariantCulture, $"{SimClient.Folder}/p{_client.Id}.{number}");
        byte[] body = op == OpCode.Create ? RequestBody.Create(path, "") : [];
        _client.Ask(new SimRequest
        {
            Xid = _client.NextXid(), Op = op, Body = body, Path = path, Number = number, Lowest = lowest, Sends = 1,
            IsProbe = true,
        });
    }

    /// <summary>A numbered request was answered.</summary>
    public void OnAnswered(SimRequest request, CoordErrorCode code)
    {
        bool isTaken = code is not (CoordErrorCode.SystemError or CoordErrorCode.Unimplemented);
        if (isTaken && code != CoordErrorCode.BadArguments)
        {
            _tookLowest = Math.Max(_tookLowest, request.Lowest);
        }

        _doesWithout |= code == CoordErrorCode.Unimplemented;
        if (request.IsProbe)
        {
            return;
        }

        _unanswered.Remove(request);
        if (isTaken)
        {
            _answered.Add(request);
        }

        if (_answered.Count > Remembered)
        {
            _answered.RemoveAt(0);
        }
    }

    /// <summary>The session is lost, and its numbers with it.</summary>
    public void Forget()
    {
        _unanswered.Clear();
        _answered.Clear();
        (_lastNumber, _passedOver, _saidLowest, _tookLowest) = (0, 0, 1, 1);
    }
}
