using System.Reflection;

namespace Orleans.Coord.Testing;

/// <summary>Counts the calls that go through it to a client, by name, when they are answered.</summary>
public class CountingClient : DispatchProxy
{
    private readonly Dictionary<string, int> _answered = [];
    private ICoordClient? _client;
    private long _listed;

    public static (ICoordClient Client, CountingClient Counts) Of(ICoordClient client)
    {
        ICoordClient proxy = Create<ICoordClient, CountingClient>();
        var counts = (CountingClient)(object)proxy;
        counts._client = client;
        return (proxy, counts);
    }

    /// <summary>The method that fails as it does on a full disk; null for none.</summary>
    public string? Refused { get; set; }

    /// <summary>The method whose next answer is lost, and what happens before the caller learns that.</summary>
    public (string? Method, Func<Task> Meanwhile) Lost { get; set; }

    /// <summary>How many names all lists of children have had.</summary>
    public long Listed => Interlocked.Read(ref _listed);

    public int this[string method]
    {
        get
        {
            lock (_answered)
            {
                return _answered.GetValueOrDefault(method);
            }
        }
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        if (targetMethod!.Name == Refused)
        {
            Count(targetMethod.Name);
            throw new CoordException(CoordErrorCode.SystemError, "/", "The disk is full");
        }

        object? result = targetMethod.Invoke(_client, args);
        if (targetMethod.Name == Lost.Method)
        {
            (Func<Task> meanwhile, Lost) = (Lost.Meanwhile, default);
            return LoseAsync((dynamic)result!, meanwhile);
        }

        if (result is Task task)
        {
            _ = task.ContinueWith(
                _ =>
                {
                    Count(targetMethod.Name);
                    if (task is Task<ZnodeChildren?> { IsCompletedSuccessfully: true } list)
                    {
                        Interlocked.Add(ref _listed, list.Result?.Names.Count ?? 0);
                    }
                },
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
        }

        return result;
    }

    private static async Task<T> LoseAsync<T>(Task<T> answer, Func<Task> meanwhile)
    {
        await answer;
        await meanwhile();
        throw new OutcomeUnknownException("/");
    }

    private void Count(string method)
    {
        lock (_answered)
        {
            _answered[method] = _answered.GetValueOrDefault(method) + 1;
        }
    }
}
