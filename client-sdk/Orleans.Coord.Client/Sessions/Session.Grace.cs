namespace Orleans.Coord.Client;

/// <content>The <see cref="CoordClientOptions.DisconnectGrace"/>.</content>
internal sealed partial class Session
{
    // The connection whose end would shorten the session. Only a new attach, which is an entry in the log, ends that.
    private volatile Connection? _graced;
    private bool _saidNoGrace;

    /// <summary>When to give up the session because a connection has ended; the largest number if none has.</summary>
    private long GraceEndsMs => _graced?.Grace?.GiveUpMs ?? long.MaxValue;

    private void AskForGrace(Connection connection, ServerExtensions extensions)
    {
        if (Options.DisconnectGrace == TimeSpan.Zero || IsReadOnly)
        {
            return;
        }

        if (extensions.HasFlag(ServerExtensions.DisconnectGrace))
        {
            connection.AskForGrace((int)Options.DisconnectGrace.TotalMilliseconds, SayNoGrace);
            _graced = connection;
            HeartbeatThread.Nudge();
        }
        else
        {
            SayNoGrace();
        }
    }

    private void SayNoGrace()
    {
        if (!_saidNoGrace)
        {
            _saidNoGrace = true;
            Log.NoGrace(_log, _dialer.NameOf(_server!));
        }
    }

    private void ForgetGrace(string reason)
    {
        Connection? old = _graced;
        _graced = null;
        old?.Abort(reason);
    }

    // While the grace may be running, about sixteen attempts fit into the time that is left.
    private void WaitBeforeNextAttempt()
    {
        if (GraceEndsMs == long.MaxValue)
        {
            _dialer.BackOff(_stop.Token);
        }
        else
        {
            _dialer.Pause(Options.DisconnectGrace / 16, _stop.Token);
        }
    }
}
