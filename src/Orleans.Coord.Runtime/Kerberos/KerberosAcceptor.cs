using System.Runtime.InteropServices;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime;

/// <summary>
/// Checks Kerberos logins on the thread pool, with the system's GSSAPI library, and posts the results to the replica.
/// It needs only the keytab, and never talks to a key distribution center.
/// </summary>
internal sealed class KerberosAcceptor : IKerberosAcceptor
{
    private const string Library = "libgssapi_krb5.so.2";

    // The library has one keytab for the whole process, which may run several silos. So one step runs at a time, with
    // its own keytab. That also leaves the pool's other threads alone when many clients log in.
    private static readonly SemaphoreSlim _oneStep = new(1);

    private readonly string _keytab;
    private readonly PrincipalRules _rules;
    private ICoordFrontend? _replica;

    /// <exception cref="StartupException">The keytab cannot be used, or the system has no Kerberos.</exception>
    public KerberosAcceptor(KerberosSettings settings)
    {
        _keytab = Path.GetFullPath(settings.Keytab);
        string realm = Keytab.RealmOf(_keytab);
        _rules = new PrincipalRules(settings, settings.Realm.Length > 0 ? settings.Realm : realm);
        if (!NativeLibrary.TryLoad(Library, out _))
        {
            throw new StartupException(
                $"Setting Coord:Kerberos:Keytab needs MIT's Kerberos library {Library}, which this system lacks. On "
                + "Debian and Ubuntu, install libgssapi-krb5-2; on Red Hat and Alpine, krb5-libs.");
        }
    }

    /// <summary>Names the replica that gets the results. Called once, before it has clients.</summary>
    public void AnswerTo(ICoordFrontend replica) => _replica = replica;

    /// <inheritdoc/>
    public IKerberosExchange Begin(IClientConnection connection) => new Login(this, connection, new(_rules));

    // .NET reads the keytab's name only from the environment, which a process cannot change for the library.
    [DllImport(Library, EntryPoint = "krb5_gss_register_acceptor_identity", BestFitMapping = false)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern uint UseKeytab([MarshalAs(UnmanagedType.LPUTF8Str)] string? name);

    private async Task StepAsync(GssapiExchange exchange, IClientConnection connection, byte[] token)
    {
        SaslStep step;
        await _oneStep.WaitAsync();
        try
        {
            _ = UseKeytab("FILE:" + _keytab);
            step = exchange.Next(token);
        }
        catch (Exception e)
        {
            // The client waits for an answer, whatever went wrong.
            step = new() { Failure = $"Kerberos failed with {e.GetType().Name}: {e.Message}" };
        }
        finally
        {
            // An application that hosts the silo may accept logins of its own, with the system's keytab.
            _ = UseKeytab(null);
            _oneStep.Release();
        }

        if (step is not { User: null, Failure: null })
        {
            exchange.Dispose();
        }

        _replica!.Inspect(replica => replica.KerberosAnswered(connection, step));
    }

    // If the client leaves in the middle, the garbage collector frees the library's context.
    private sealed class Login(KerberosAcceptor acceptor, IClientConnection connection, GssapiExchange exchange)
        : IKerberosExchange
    {
        public void Take(byte[] token) => _ = Task.Run(() => acceptor.StepAsync(exchange, connection, token));
    }
}
