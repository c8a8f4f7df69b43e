using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>One call of <c>AddCoordSingleton</c> or <c>AddCoordSingletonByKey</c> for a plain class.</summary>
internal sealed record AddedPlainSingleton(string Name, bool IsKeyed, CoordSingletonServiceOptions Options, Type Class)
{
    public OptionsValidationException Invalid(string reason) =>
        new(Name, typeof(CoordSingletonServiceOptions), [$"The singleton '{Name}' cannot start. {reason}."]);
}

/// <summary>Runs all singletons of a host that are plain classes.</summary>
internal sealed class SingletonService : WorkService, ISingletonHosts
{
    // Plain singletons can move to any host that has them. Grains have a list of hosts for each Orleans cluster.
    private const string Cluster = "plain";
    private const int MaxNameLength = 200;

    private readonly List<SingletonHost> _hosts = [];

    /// <exception cref="OptionsValidationException">A singleton is not valid.</exception>
    public SingletonService(IServiceProvider services)
        : base(services.GetRequiredService<IHostApplicationLifetime>())
    {
        if (HostTool.IsRunning)
        {
            return;
        }

        WorkHost work = services.GetRequiredService<WorkHost>();
        AddedPlainSingleton[] all = [.. services.GetServices<AddedPlainSingleton>()];
        Array.ForEach(all, one => Check(one, all));
        foreach (IGrouping<(string? ClientKey, string? Service), AddedPlainSingleton> added in
            all.GroupBy(static one => (one.Options.ClientKey, one.Options.GrainServiceId)))
        {
            (string? clientKey, string? service) = added.Key;
            CoordDataSource source = services.GetKeyedService<CoordDataSource>(clientKey)
                ?? throw added.First().Invalid(WorkServices.NoClient(clientKey));
            var host = new SingletonHost(
                source, service is null ? SingletonPaths.Plain : SingletonPaths.Of(service), Cluster, work.Id, work,
                work.LogOf(typeof(SingletonService)), Stopping);
            foreach (AddedPlainSingleton one in added)
            {
                // The ServiceId says which application a grain belongs to.
                string? named = one.Options.Application;
                string? application = service is null ? WorkOwner.Of(services, clientKey, named) : named;
                host.Classes.Add(new PlainSingletons(host, one, application, services));
            }

            _hosts.Add(host);
            Parts.Add(new(host.RunAsync, host.ClaimAsync));
        }
    }

    public IEnumerable<SingletonHost> Hosts => _hosts;

    private static void Check(AddedPlainSingleton one, AddedPlainSingleton[] all)
    {
        string? fault = one switch
        {
            _ when one.Name.Length is 0 or > MaxNameLength || one.Name.Contains('/', StringComparison.Ordinal) =>
                $"Its name must have 1 to {MaxNameLength} characters, and no slash",
            { Options.Application: "" } => "Application is empty. Leave it null for the program's name",
            { Options.GrainServiceId: { } id } when ZnodeName.FaultOf(id) is not null =>
                $"GrainServiceId is '{id}'. Set it to the ServiceId of the grain's silos, or leave it null",
            _ when all.Count(other => (other.Name, other.Options.ClientKey) == (one.Name, one.Options.ClientKey)) > 1 =>
                "Another singleton of this application has the same name",
            _ => null,
        };
        if (fault is not null)
        {
            throw one.Invalid(fault);
        }
    }
}
