namespace Orleans.Coord.Cli;

/// <summary>The result of a check, and what to do about it.</summary>
/// <param name="Severity">How bad it is.</param>
/// <param name="What">What was found.</param>
/// <param name="Advice">What to do; empty if all is well.</param>
internal sealed record Finding(Severity Severity, string What, string Advice = "")
{
    /// <summary>ok, warn or FAIL.</summary>
    public string Word => Severity switch
    {
        Severity.Good => "ok",
        Severity.Warning => "warn",
        _ => "FAIL",
    };

    /// <summary>Writes the finding on one line, and the advice below it.</summary>
    public void Write(TextWriter writer, Paint paint)
    {
        string word = Word.PadRight("warn".Length);
        string coloured = Severity switch
        {
            Severity.Good => paint.Good(word),
            Severity.Warning => paint.Warn(word),
            _ => paint.Bad(word),
        };
        writer.WriteLine($"{coloured}  {What}");
        if (Advice.Length > 0)
        {
            writer.WriteLine($"      {paint.Dim(Advice)}");
        }
    }
}
