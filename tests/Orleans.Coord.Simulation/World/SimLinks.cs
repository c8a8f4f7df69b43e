namespace Orleans.Coord.Simulation;

/// <summary>Which links between machines are cut or clogged. All groups on those machines share them.</summary>
internal sealed class SimLinks
{
    private readonly bool[,] _cut = new bool[SimOptions.MaxIds + 1, SimOptions.MaxIds + 1];
    private readonly long[,] _cloggedUntilUs = new long[SimOptions.MaxIds + 1, SimOptions.MaxIds + 1];

    public void Cut(int from, int to) => _cut[from, to] = true;

    public bool IsCut(int from, int to) => _cut[from, to];

    public void Clog(int from, int to, long untilUs) => _cloggedUntilUs[from, to] = untilUs;

    public long CloggedUntilUs(int from, int to) => _cloggedUntilUs[from, to];

    public void Heal()
    {
        Array.Clear(_cut);
        Array.Clear(_cloggedUntilUs);
    }
}
