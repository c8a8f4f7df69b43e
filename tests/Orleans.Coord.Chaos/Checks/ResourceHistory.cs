namespace Orleans.Coord.Chaos.Checks;

/// <summary>Checks that a resource is flat in the second half of a run.</summary>
/// <param name="name">The resource, and whose it is.</param>
/// <param name="noise">By how much it may differ without a leak, on top of a twentieth.</param>
internal sealed class ResourceHistory(string name, double noise)
{
    private const int LeastSamples = 16;

    private readonly List<double> _samples = [];

    public string Summary => _samples.Count < LeastSamples ? $"{name}: ?" : $"{name} {Floor(2):0} → {Floor(3):0}";

    /// <summary>Adds the next of samples that are taken at even intervals.</summary>
    public void Add(double sample) => _samples.Add(sample);

    public IEnumerable<string> Check() =>
        _samples.Count < LeastSamples ? [$"{name}: {_samples.Count} samples are too few to judge"]
        : Floor(3) > (1.05 * Floor(2)) + noise ? [$"not flat from the third quarter to the last: {Summary}"]
        : [];

    // Heaps and logs rise and fall like the teeth of a saw. A leak lifts their low points.
    private double Floor(int quarter)
    {
        double[] sorted = [.. _samples[(quarter * _samples.Count / 4)..((quarter + 1) * _samples.Count / 4)].Order()];
        return sorted[sorted.Length / 4];
    }
}
