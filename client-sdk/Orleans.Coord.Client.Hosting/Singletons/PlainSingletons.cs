using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The singletons of a plain class on this host. An attempt runs the term itself.</summary>
internal sealed class PlainSingletons(
    SingletonHost host, AddedPlainSingleton added, string? application, IServiceProvider services)
    : SingletonClass(
        host, added.Name, added.IsKeyed ? [] : [SingletonPaths.OnlyKey], application, Starts,
        host.Work.LogOf(added.Class))
{
    // Enough to keep the connection busy, and few enough to leave room for the application's own requests.
    private const int Starts = 256;

    public override bool WaitsInLine => true;

    protected override SingletonKey NewKey(string name) => new PlainKey(this, name);

    private Task WorkAsync(Run run, CancellationToken lost) =>
        services.RunInScopeAsync<ICoordSingleton>(added.Class, singleton => singleton.RunAsync(run, lost), error =>
        {
            LogLevel level = LevelOf(nameof(SingletonLog.NotDisposed), error, LogLevel.Warning);
            SingletonLog.NotDisposed(Log, level, Name, error);
        });

    private sealed class PlainKey(PlainSingletons kind, string name) : SingletonKey(kind, name)
    {
        // The cause of an error may be on its host, so the next one is chosen, and each gets its turn.
        protected override string[] Order => Array.IndexOf(Hosts, Class.RecordOf(Name).ErrorHost) is >= 0 and int failed
            ? [.. Hosts[(failed + 1)..], .. Hosts[..(failed + 1)]]
            : Hosts;

        // The work stops only when its successor waits in the line, so a host that hangs gets nothing.
        public override async Task HandOverAsync(WorkAttempt attempt)
        {
            while (attempt.IsHandingOver && !attempt.Stop.IsCancellationRequested)
            {
                Task changed;
                try
                {
                    Watched<ZnodeChildren?> line = await Class.Host.Source.Current
                        .ListAndWatchAsync(LockPath, attempt.Stop.Token).ConfigureAwait(false);
                    if (Contender.AllOf(line.Value?.Names ?? []).Count > 1 && attempt.IsHandingOver)
                    {
                        _ = TokenThreads.CancelAsync(attempt.Stop);
                        return;
                    }

                    changed = line.Changed;
                }
                catch (CoordException)
                {
                    changed = Task.Delay(Refusals.Pause, Class.Host.Clock);
                }

                await Task.WhenAny(changed, attempt.Ended).ConfigureAwait(false);
            }
        }

        protected override async Task<WorkEnd> StartAsync(WorkAttempt attempt)
        {
            SingletonTerm term;
            lock (Loop.Gate)
            {
                term = new(this, attempt);
            }

            Class.Host.SetActive(this, isActive: true);
            try
            {
                await term.RunAsync((hold, state, lost) => kind.WorkAsync(new(this, term, hold, state), lost))
                    .ConfigureAwait(false);
            }
            finally
            {
                Class.Host.SetActive(this, isActive: false);
            }

            return WorkEnd.Term;
        }
    }

    private sealed class Run(SingletonKey key, SingletonTerm term, CoordHandle hold, ReadOnlyMemory<byte> stored)
        : CoordSingletonRun
    {
        private volatile byte[] _state = stored.ToArray();

        public override string Name => key.Class.Name;

        public override string? Key => key.Class.ShownKey(key.Name);

        public override CoordHandle Handle => hold;

        public override ReadOnlyMemory<byte> StateBytes => _state;

        public override async Task WriteStateBytesAsync(
            ReadOnlyMemory<byte> state, CancellationToken cancellationToken = default)
        {
            byte[] own = state.ToArray();
            await term.WriteStateAsync(hold, own, cancellationToken).ConfigureAwait(false);
            _state = own;
        }
    }
}
