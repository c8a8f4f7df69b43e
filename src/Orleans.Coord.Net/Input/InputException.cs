namespace Orleans.Coord;

/// <summary>A file that a person gave us cannot be used. The message names the file, the line and the cause.</summary>
/// <param name="file">The file's name, as the person would know it.</param>
/// <param name="line">The line, counted from 1; 0 if the cause is the file as a whole.</param>
/// <param name="cause">What is wrong, and what to do.</param>
internal sealed class InputException(string file, long line, string cause)
    : IOException(line > 0 ? $"{file}, line {line}: {cause}" : $"{file}: {cause}");
