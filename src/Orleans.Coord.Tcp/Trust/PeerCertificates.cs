using System.Net.Security;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Tcp;

/// <summary>
/// The certificates for links between members. They may be renewed while links are up: existing links stay, and new
/// ones use the new certificates. Any thread may call this.
/// </summary>
public sealed class PeerCertificates
{
    private readonly Func<PeerTlsOptions?>? _renew;
    private readonly Lock _lock = new();
    private State _state;
    private long _lookedMs = Environment.TickCount64;
    private string? _complaint;

    /// <summary>Takes the first certificates, and perhaps a way to renew them.</summary>
    /// <param name="first">The certificates to start with.</param>
    /// <param name="renew">Asked for new certificates every two seconds; null if nothing has changed. If the new files
    /// cannot be used, it throws with a message for the operator. The old certificates then stay, and it is asked
    /// again.</param>
    /// <exception cref="ArgumentException">The first certificates cannot work; the message is for the
    /// operator.</exception>
    public PeerCertificates(PeerTlsOptions first, Func<PeerTlsOptions?>? renew = null)
    {
        ArgumentNullException.ThrowIfNull(first);
        _state = new State(first);
        _renew = renew;
    }

    /// <summary>The shortest time between two looks.</summary>
    internal int LookAgainMs { get; init; } = 2000;

    /// <summary>Receives a line for each renewal; null for none.</summary>
    public ILogger? Logger { get; set; }

    /// <summary>What the next link uses.</summary>
    public State Current
    {
        get
        {
            Look();
            return Volatile.Read(ref _state);
        }
    }

    /// <summary>Renews the certificates, if it is time and there are new ones.</summary>
    public void Look()
    {
        lock (_lock)
        {
            long now = Environment.TickCount64;
            if (_renew is null || now - _lookedMs < LookAgainMs)
            {
                return;
            }

            _lookedMs = now;
            Renew(_renew);
        }
    }

    private void Renew(Func<PeerTlsOptions?> renew)
    {
        try
        {
            if (renew() is { } next)
            {
                Volatile.Write(ref _state, new State(next));
                _complaint = null;
                if (Logger is { } logger)
                {
                    PeerLog.Renewed(logger, next.Certificate.Subject, next.Certificate.NotAfter.ToUniversalTime());
                }
            }
        }
        catch (Exception exception)
        {
            // Whatever is wrong with the new ones, the old ones stay in use.
            // Logs each reason once, not every two seconds.
            if (_complaint != exception.Message && Logger is { } logger)
            {
                PeerLog.OldCertificates(logger, exception.Message);
            }

            _complaint = exception.Message;
        }
    }

    /// <summary>The certificates at one moment, and which others are trusted.</summary>
    public sealed class State
    {
        private readonly SslStreamCertificateContext _context;

        internal State(PeerTlsOptions options)
        {
            Options = options;
            Trust = new PeerTrust(options);
            _context = SslStreamCertificateContext.Create(
                options.Certificate, [.. options.Intermediates], offline: true);
        }

        /// <summary>What they were made from.</summary>
        public PeerTlsOptions Options { get; }

        /// <summary>Which certificates of others are trusted.</summary>
        public PeerTrust Trust { get; }

        /// <summary>Makes the accepting side show this certificate with its chain, and download nothing.</summary>
        public void Apply(SslServerAuthenticationOptions handshake)
        {
            ArgumentNullException.ThrowIfNull(handshake);
            (handshake.ServerCertificate, handshake.ServerCertificateSelectionCallback) = (null, null);
            handshake.ServerCertificateContext = _context;
            handshake.CertificateChainPolicy = CertificateFiles.NewOfflinePolicy();
            // A resumed session has the other side's certificate without its chain.
            handshake.AllowTlsResume = false;
        }

        /// <summary>Does the same for the dialling side.</summary>
        public void Apply(SslClientAuthenticationOptions handshake)
        {
            ArgumentNullException.ThrowIfNull(handshake);
            (handshake.ClientCertificates, handshake.LocalCertificateSelectionCallback) = (null, null);
            handshake.ClientCertificateContext = _context;
            handshake.CertificateChainPolicy = CertificateFiles.NewOfflinePolicy();
            handshake.AllowTlsResume = false;
        }
    }
}
