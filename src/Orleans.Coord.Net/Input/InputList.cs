namespace Orleans.Coord;

/// <summary>Reads lists of addresses, names or ids that people type.</summary>
internal static class InputList
{
    /// <summary>The items, which commas, semicolons, blanks or line ends may separate. None is empty.</summary>
    public static string[] Split(string list) => list.Split(
        [',', ';', ' ', '\t', '\r', '\n', '\u00a0'],
        StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
