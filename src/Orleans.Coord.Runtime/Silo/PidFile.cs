namespace Orleans.Coord.Runtime.Silo;

/// <summary>The file <c>silo.pid</c>, which names the program's process while it runs.</summary>
internal sealed class PidFile(string folder)
{
    private readonly string _path = Path.Combine(folder, "silo.pid");
    private readonly string _text = Environment.ProcessId + "\n";

    public void Write()
    {
        try
        {
            File.WriteAllText(_path, _text);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A silo with a full disk must start, so that clients can delete znodes. LOCK has the pid too.
        }
    }

    public void Delete()
    {
        // The next silo may have the directory already.
        if (File.Exists(_path) && File.ReadAllText(_path) == _text)
        {
            File.Delete(_path);
        }
    }
}
