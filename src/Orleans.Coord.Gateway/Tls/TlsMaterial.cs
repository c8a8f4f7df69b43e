using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Gateway;

/// <summary>A gateway's certificates, as their files are now.</summary>
internal sealed class TlsMaterial
{
    private const int LookAgainMs = 5000;

    // Well below the time that a client has for its handshake.
    private static readonly TimeSpan _retrievalTimeout = TimeSpan.FromSeconds(5);

    private readonly ClientTlsOptions _options;
    private readonly Action<string> _complain;
    private readonly Lock _lock = new();
    private State _state;
    private long _nextLookMs;

    /// <param name="options">The files.</param>
    /// <param name="complain">Called with the reason if changed files cannot be used. The old ones then stay in
    /// use.</param>
    /// <exception cref="ArgumentException">The files cannot be used; the message names the setting.</exception>
    public TlsMaterial(ClientTlsOptions options, Action<string> complain)
    {
        _options = options;
        _complain = complain;
        if (options.ClientCertificates != ClientCertificates.None && options.AuthoritiesFile is null)
        {
            throw new ArgumentException(
                "ClientTls:Authorities is not set, but clients must show certificates. Set it to the file with the "
                + "trusted authorities, or set ClientTls:ClientAuth to none.");
        }

        _state = Load();
        _nextLookMs = Environment.TickCount64 + LookAgainMs;
    }

    /// <summary>What the next handshake uses.</summary>
    public State Current
    {
        get
        {
            lock (_lock)
            {
                long now = Environment.TickCount64;
                if (now >= _nextLookMs)
                {
                    _nextLookMs = now + LookAgainMs;
                    Reload();
                }

                return _state;
            }
        }
    }

    private void Reload()
    {
        try
        {
            if (Print() != _state.Print)
            {
                _state = RequireValid(Load());
            }
        }
        catch (Exception exception) when (exception is ArgumentException or IOException or UnauthorizedAccessException)
        {
            _complain(exception.Message);
        }
    }

    private State RequireValid(State next)
    {
        X509Certificate2 certificate = next.Certificate.TargetCertificate;
        (DateTime from, DateTime to) =
            (certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
        // New authorities must still be loaded after the certificate in use has expired.
        bool isSame = certificate.Equals(_state.Certificate.TargetCertificate);
        return isSame || (DateTime.UtcNow >= from && DateTime.UtcNow <= to) ? next : throw new ArgumentException(
            $"ClientTls:Certificate: {_options.CertificateFile} is only valid from {from:u} to {to:u}. Replace it, "
            + "or check this machine's clock.");
    }

    private State Load()
    {
        string print = PrintIfReadable();
        (X509Certificate2 certificate, X509Certificate2Collection chain) = Read(
            "ClientTls:Certificate", _options.CertificateFile,
            file => CertificateFiles.ReadIdentity(file, _options.KeyFile, _options.Password));
        X509Certificate2Collection authorities = _options.AuthoritiesFile is { } file
            ? Read("ClientTls:Authorities", file, static file => CertificateFiles.ReadAll(file))
            : [];
        return new State(print, SslStreamCertificateContext.Create(certificate, chain, offline: true), authorities);
    }

    private static T Read<T>(string setting, string file, Func<string, T> read)
    {
        try
        {
            return read(file);
        }
        catch (Exception exception) when (CertificateFiles.IsUnreadable(exception))
        {
            throw new ArgumentException($"{setting}: {file} cannot be read: {exception.Message}", exception);
        }
    }

    private string Print() =>
        CertificateFiles.Fingerprint(_options.CertificateFile, _options.KeyFile, _options.AuthoritiesFile);

    // If a file cannot be read, the code that reads it names the file and its setting.
    private string PrintIfReadable()
    {
        try
        {
            return Print();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    /// <summary>Files as they were read at one moment.</summary>
    public sealed record State(
        string Print, SslStreamCertificateContext Certificate, X509Certificate2Collection Authorities)
    {
        /// <summary>
        /// How clients' certificates are checked: only these authorities are trusted, and nothing is downloaded. See
        /// also <see cref="Revocation"/>.
        /// </summary>
        public X509ChainPolicy Policy
        {
            get
            {
                X509ChainPolicy policy = CertificateFiles.NewOfflinePolicy();
                policy.RevocationFlag = X509RevocationFlag.ExcludeRoot;
                policy.UrlRetrievalTimeout = _retrievalTimeout;
                policy.CustomTrustStore.AddRange(Authorities);
                return policy;
            }
        }
    }
}
