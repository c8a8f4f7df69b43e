using System.Globalization;

namespace Orleans.Coord.Testing;

/// <summary>
/// An ensemble in the test's process: real members, each with its own log and port, linked over the loopback interface.
/// Members can be stopped, started again and frozen one by one.
/// </summary>
public sealed class CoordTestCluster : IAsyncDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    private readonly CoordTestServer[] _members;

    private CoordTestCluster(CoordTestServer[] members) => _members = members;

    /// <summary>The members, in the order of their ids, which begin with 1.</summary>
    public IReadOnlyList<CoordTestServer> Members => _members;

    /// <summary>What clients connect to: all members, separated by commas.</summary>
    public string ConnectionString => string.Join(',', _members.Select(static member => member.ConnectionString));

    /// <summary>Starts the members, and waits until all of them serve clients.</summary>
    /// <param name="members">How many: 3, 5 or 7.</param>
    /// <param name="configure">Sets each member's options. Its id, the members and its client port are already
    /// set.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="CoordServerException">A member cannot start.</exception>
    public static async Task<CoordTestCluster> StartAsync(
        int members = 3, Action<CoordServerOptions>? configure = null, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(members, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(members, 7);
        string named = string.Join(',', FreePorts.Find(members).Select(static (port, index) =>
            string.Create(CultureInfo.InvariantCulture, $"{index + 1}=127.0.0.1:{port}")));
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        CoordServerOptions[] all = [.. Enumerable.Range(1, members).Select(id =>
        {
            var options = new CoordServerOptions();
            configure?.Invoke(options);
            options.ReplicaId = id;
            options.Members = named;
            options.Port = 0;
            // Members would share a folder otherwise.
            options.DataDirectory = options.Folder is { } folder
                ? Path.Combine(folder, id.ToString(CultureInfo.InvariantCulture))
                : null;
            options.Settings.Remove(nameof(options.DataDirectory));
            return options;
        })];
        Task<CoordTestServer>[] starting = [.. all.Select(async options =>
        {
            try
            {
                return await CoordTestServer.StartAsync(options, givenUp.Token).ConfigureAwait(false);
            }
            catch
            {
                // The others might wait for a quorum for ever.
                await givenUp.CancelAsync().ConfigureAwait(false);
                throw;
            }
        })];
        try
        {
            return new CoordTestCluster(await Task.WhenAll(starting).ConfigureAwait(false));
        }
        catch
        {
            foreach (Task<CoordTestServer> started in starting.Where(static task => task.IsCompletedSuccessfully))
            {
                await (await started.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
            }

            throw;
        }
    }

    /// <inheritdoc cref="StartAsync(int, Action{CoordServerOptions}, CancellationToken)"/>
    public static Task<CoordTestCluster> StartAsync(CancellationToken cancellationToken) =>
        StartAsync(configure: null, cancellationToken: cancellationToken);

    /// <summary>Waits until one of the running members leads, and returns it.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<CoordTestServer> GetLeaderAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            foreach (CoordTestServer member in _members.Where(static member => member.IsRunning))
            {
                // A frozen member does not answer.
                Task<bool> leads = member.LeadsAsync();
                await Task.WhenAny(leads, Task.Delay(_pause, cancellationToken)).ConfigureAwait(false);
                if (leads is { IsCompletedSuccessfully: true } && await leads.ConfigureAwait(false))
                {
                    return member;
                }
            }

            await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Connects a client to all members. You dispose it.</summary>
    /// <param name="configure">Sets options; the servers are already set.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<CoordClient> ConnectAsync(
        Action<CoordClientOptions>? configure = null, CancellationToken cancellationToken = default) =>
        CoordClient.ConnectAsync(CoordTestServer.ClientOptions(ConnectionString, configure), cancellationToken);

    /// <inheritdoc cref="ConnectAsync(Action{CoordClientOptions}, CancellationToken)"/>
    public Task<CoordClient> ConnectAsync(CancellationToken cancellationToken) =>
        ConnectAsync(null, cancellationToken);

    /// <summary>Makes a data source over all members. You dispose it.</summary>
    /// <param name="configure">Sets its clients' options; the servers are already set.</param>
    public CoordDataSource CreateDataSource(Action<CoordClientOptions>? configure = null) =>
        new(CoordTestServer.ClientOptions(ConnectionString, configure));

    /// <summary>Expires a client's session, through whichever member leads.</summary>
    /// <param name="client">The client.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>False if the session does not exist.</returns>
    public async Task<bool> ExpireSessionAsync(ICoordClient client, CancellationToken cancellationToken = default)
    {
        CoordTestServer leader = await GetLeaderAsync(cancellationToken).ConfigureAwait(false);
        return await leader.ExpireSessionAsync(client, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Stops all members.</summary>
    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_members.Select(static member => member.DisposeAsync().AsTask())).ConfigureAwait(false);
}
