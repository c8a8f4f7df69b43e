using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Finds an <see cref="IOptions{TOptions}"/> that was read before the znodes which set it. It never binds again, so it
/// would have the values of the application's files for life.
/// </summary>
internal sealed class EarlyOptions
{
    private readonly Lock _gate = new();
    private readonly List<CoordConfigurationSource> _unread = [];
    private readonly List<Action> _checks = [];

    /// <summary>The application's one, which from now on waits for this source too.</summary>
    public static EarlyOptions Expect(IServiceCollection services, CoordConfigurationSource source)
    {
        if (services.FirstOrDefault(static one => one.ServiceType == typeof(EarlyOptions))?.ImplementationInstance
            is not EarlyOptions early)
        {
            services.AddSingleton(early = new()).AddSingleton(typeof(IPostConfigureOptions<>), typeof(Witness<>));
        }

        early._unread.Add(source);
        return early;
    }

    /// <summary>Notes that a source has its first values. After the last one, it checks the options.</summary>
    /// <exception cref="InvalidOperationException">Some options lack a znode's value.</exception>
    public void Arrived(CoordConfigurationSource source)
    {
        lock (_gate)
        {
            if (!_unread.Remove(source) || _unread.Count > 0)
            {
                return;
            }
        }

        _checks.ForEach(static check => check());
        _checks.Clear();
    }

    private void Note(Action<CoordConfigurationSource[]> check)
    {
        lock (_gate)
        {
            if (_unread.ToArray() is [_, ..] unread)
            {
                _checks.Add(() => check(unread));
            }
        }
    }

    // The options' factory shows each new object to this class, whatever its type.
    private sealed class Witness<T>(
        EarlyOptions early, IEnumerable<IOptionsChangeTokenSource<T>> bindings, IServiceProvider services)
        : IPostConfigureOptions<T>
        where T : class
    {
        public void PostConfigure(string? name, T options)
        {
            // An application cannot change how .NET reads its own options, such as those of the log.
            if (name == Options.DefaultName && bindings.Any()
                && typeof(T).Namespace?.StartsWith("Microsoft.", StringComparison.Ordinal) != true)
            {
                early.Note(unread => Check(options, unread));
            }
        }

        // An object that a monitor has made is harmless, because the monitor has replaced it by now.
        [UnconditionalSuppressMessage("Trimming", "IL2091", Justification = "The factory has created a T already.")]
        private void Check(T options, CoordConfigurationSource[] unread)
        {
            string? znode = CoordConfigurationProvider.FindUsedZnode(
                unread, () => services.GetRequiredService<IOptionsFactory<T>>().Create(Options.DefaultName));
            if (znode is not null && ReferenceEquals(options, services.GetRequiredService<IOptions<T>>().Value))
            {
                throw new InvalidOperationException(
                    $"IOptions<{typeof(T).Name}> was read before the host had the values of AddCoordConfiguration, "
                    + $"probably in a hosted service's constructor. So it would never have that of {znode}. Read "
                    + $"its Value only when the service runs, or use IOptionsMonitor<{typeof(T).Name}>.");
            }
        }
    }
}
