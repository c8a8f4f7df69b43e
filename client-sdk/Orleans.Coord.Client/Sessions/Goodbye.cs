using System.Net;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client;

/// <summary>
/// Closes a session on the server after this client has given it up. Otherwise the server could keep it for one more
/// time-out. Its ephemeral znodes would block others, and first of all this program's next session.
/// </summary>
internal sealed class Goodbye(CoordClientOptions options, Dialer dialer, Credentials credentials, ILogger log)
{
    /// <summary>How many servers may accept the session, but not close it, before this stops trying.</summary>
    private const int MaxTries = 3;

    /// <summary>
    /// Tries one server after another until one has closed the session, or until the client is disposed.
    /// </summary>
    public void Say(Welcome? session, CancellationToken disposed)
    {
        int welcomes = 0;
        try
        {
            while (welcomes < MaxTries)
            {
                DnsEndPoint server = dialer.Next();
                using var attempt = new Attempt(options, disposed);
                try
                {
                    using Transport transport = dialer.Open(server, attempt);
                    // Sends no zxid, so that a server that is behind can close the session too.
                    Welcome welcome = Handshake.Run(transport, lastZxid: 0, options, session);
                    welcomes++;
                    if (welcome.TimeoutMs > 0)
                    {
                        Close(transport, server.Host);
                        Log.ClosedLate(log, session?.SessionId ?? 0);
                    }

                    return;
                }
                catch (OtherNamespaceException)
                {
                    // The session has ended with its namespace.
                    options.Pin!.IsDeleted = true;
                    return;
                }
                catch (Exception e) when (!disposed.IsCancellationRequested)
                {
                    dialer.NoteFailure(server, attempt, e);
                    dialer.BackOff(disposed);
                }
            }
        }
        catch (Exception) when (disposed.IsCancellationRequested)
        {
            // The server ends the session when its time-out has passed.
        }
    }

    private void Close(Transport transport, string host)
    {
        const int authXid = -4;
        const int closeXid = 1;
        foreach (CoordAuth auth in credentials.Sasl)
        {
            SaslLogin.Run(transport, auth, host, resumes: true);
        }

        foreach (CoordAuth auth in credentials.Plain)
        {
            Handshake.Ask<AuthOperation, Nothing>(transport, authXid, new(auth, OnLoss.Drop));
        }

        Handshake.Ask<CloseOperation, Nothing>(transport, closeXid, default);
    }
}
