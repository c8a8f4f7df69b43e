using System.Diagnostics.CodeAnalysis;

namespace Orleans.Coord.Client;

/// <summary>The result of a <c>Try…</c> call: a value, or the expected reason why there is none.</summary>
/// <typeparam name="T">The value's type.</typeparam>
/// <param name="Code"><see cref="CoordErrorCode.Ok"/>, or why the call did not succeed.</param>
/// <param name="Value">The value; default if the call did not succeed.</param>
public readonly record struct CoordResult<T>(CoordErrorCode Code, T? Value)
{
    /// <summary>True when the call succeeded.</summary>
    [MemberNotNullWhen(true, nameof(Value))]
    public bool Succeeded => Code == CoordErrorCode.Ok;

    /// <summary>Returns itself after a success or one of the expected codes, and throws for any other.</summary>
    internal CoordResult<T> OrThrow(string? path, params ReadOnlySpan<CoordErrorCode> expected)
    {
        foreach (CoordErrorCode code in expected)
        {
            if (Code == code)
            {
                return this;
            }
        }

        return Succeeded ? this : throw CoordException.For(Code, path);
    }
}

/// <summary>The result of a <c>Try…</c> call without a value.</summary>
/// <param name="Code"><see cref="CoordErrorCode.Ok"/>, or why the call did not succeed.</param>
public readonly record struct CoordResult(CoordErrorCode Code)
{
    /// <summary>True when the call succeeded.</summary>
    public bool Succeeded => Code == CoordErrorCode.Ok;
}
