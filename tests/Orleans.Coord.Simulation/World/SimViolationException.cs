using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Simulation;

/// <summary>A checker saw a promise broken.</summary>
public sealed class SimViolationException(string checker, string what) : Exception($"{checker}: {what}")
{
    /// <summary>Which checker.</summary>
    public string Checker { get; } = checker;

    internal static void Unless([DoesNotReturnIf(false)] bool condition, string checker, string what)
    {
        if (!condition)
        {
            throw new SimViolationException(checker, what);
        }
    }

    internal static void Unless(
        [DoesNotReturnIf(false)] bool condition, string checker,
        [InterpolatedStringHandlerArgument(nameof(condition))] ref Finding what) =>
        Unless(condition, checker, condition ? "" : what.ToText());

    /// <summary>A message that is only put together if its check fails. Checks run far more often.</summary>
    [InterpolatedStringHandler]
    internal ref struct Finding
    {
        private DefaultInterpolatedStringHandler _text;

        public Finding(int literalLength, int formattedCount, bool condition, out bool isNeeded)
        {
            isNeeded = !condition;
            _text = isNeeded ? new(literalLength, formattedCount) : default;
        }

        public void AppendLiteral(string text) => _text.AppendLiteral(text);

        public void AppendFormatted<T>(T value, string? format = null) => _text.AppendFormatted(value, format);

        public string ToText() => _text.ToStringAndClear();
    }
}
