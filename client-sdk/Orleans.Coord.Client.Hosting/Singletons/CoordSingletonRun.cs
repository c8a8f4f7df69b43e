using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Coord.Client.Hosting;

/// <summary>One run of a singleton, for as long as this process holds its lock.</summary>
public abstract class CoordSingletonRun
{
    private const string NeedsReflection = "It uses reflection. Pass a JsonTypeInfo instead.";

    /// <summary>For tests that replace it. The host creates its own.</summary>
    protected CoordSingletonRun()
    {
    }

    /// <summary>The name that the singleton was added with.</summary>
    public virtual string Name => "";

    /// <summary>The key that this run is for; null unless it was added with <c>AddCoordSingletonByKey</c>.</summary>
    public virtual string? Key => null;

    /// <summary>The singleton's lock, for guarded and fenced transactions. Do not dispose it.</summary>
    public abstract CoordHandle Handle { get; }

    /// <summary>
    /// Higher for each later run of the singleton or key. Other stores can use it to refuse a late write.
    /// </summary>
    public virtual long FencingToken => Handle.FencingToken;

    /// <summary>
    /// The state, as it was stored when the run began or as this run has last written it; empty at first.
    /// </summary>
    public abstract ReadOnlyMemory<byte> StateBytes { get; }

    /// <summary>Stores a state, if this run still holds the lock. It is one znode, so keep it small.</summary>
    /// <param name="state">The state.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The lock was lost, or the servers refuse or do not answer.</exception>
    /// <exception cref="OperationCanceledException">The singleton's key was removed.</exception>
    public abstract Task WriteStateBytesAsync(
        ReadOnlyMemory<byte> state, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads <see cref="StateBytes"/> as JSON. Returns the type's default if no state was written yet.
    /// </summary>
    /// <typeparam name="T">The state's type. Its public properties and fields count.</typeparam>
    /// <exception cref="JsonException">The stored state does not fit the type.</exception>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public T? GetState<T>() => GetState(Reflected.TypeOf<T>());

    /// <summary>Like <see cref="GetState{T}()"/>, without reflection.</summary>
    /// <typeparam name="T">The state's type.</typeparam>
    /// <param name="type">Describes the type.</param>
    public T? GetState<T>(JsonTypeInfo<T> type) =>
        StateBytes is { IsEmpty: false } state ? JsonSerializer.Deserialize(state.Span, type) : default;

    /// <summary>Like <see cref="WriteStateBytesAsync"/>, as JSON.</summary>
    /// <typeparam name="T">The state's type. Its public properties and fields count.</typeparam>
    /// <param name="state">The state.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="InvalidOperationException">The next run would read something else. Nothing is
    /// written.</exception>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public Task WriteStateAsync<T>(T state, CancellationToken cancellationToken = default) =>
        WriteStateAsync(state, Reflected.TypeOf<T>(), cancellationToken);

    /// <summary>Like <see cref="WriteStateAsync{T}(T, CancellationToken)"/>, without reflection.</summary>
    /// <typeparam name="T">The state's type.</typeparam>
    /// <param name="state">The state.</param>
    /// <param name="type">Describes the type.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task WriteStateAsync<T>(T state, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        // A property without a public setter is written but not read. That would show only after the next move.
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(state, type);
        byte[] again = JsonSerializer.SerializeToUtf8Bytes(JsonSerializer.Deserialize(json, type)!, type);
        if (!json.AsSpan().SequenceEqual(again)
            && DifferenceOf(JsonElement.Parse(json), JsonElement.Parse(again)) is { } path)
        {
            throw new InvalidOperationException(
                $"The state of the singleton {CoordSingletonStatus.TitleOf(Name, Key)} was not written, because "
                + $"{typeof(T).Name}{path} would not come back with its value. Give it a public setter or a parameter "
                + "of the constructor, or mark it [JsonIgnore].");
        }

        return WriteStateBytesAsync(json, cancellationToken);
    }

    // The path of a property that differs; null if none does.
    private static string? DifferenceOf(JsonElement written, JsonElement read)
    {
        if (JsonElement.DeepEquals(written, read))
        {
            return null;
        }

        if (written.ValueKind != JsonValueKind.Object || read.ValueKind != JsonValueKind.Object)
        {
            return "";
        }

        foreach (JsonProperty one in written.EnumerateObject())
        {
            string? rest = read.TryGetProperty(one.Name, out JsonElement other) ? DifferenceOf(one.Value, other) : "";
            if (rest is not null)
            {
                return $".{one.Name}{rest}";
            }
        }

        return "";
    }

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    private static class Reflected
    {
        // Without the fields, a tuple would be stored as {}.
        private static readonly JsonSerializerOptions Options =
            new(JsonSerializerOptions.Default) { IncludeFields = true };

        public static JsonTypeInfo<T> TypeOf<T>() => Options.GetTypeInfo<T>();
    }
}
