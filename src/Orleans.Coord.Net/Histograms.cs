using System.Diagnostics.Metrics;

namespace Orleans.Coord;

/// <summary>What the histograms of clients and servers share.</summary>
internal static class Histograms
{
    /// <summary>Names the upper bounds of a histogram's buckets.</summary>
    public static InstrumentAdvice<double> Buckets(IReadOnlyList<double> bounds)
    {
        // By reflection, because the setter has another signature on .NET 8 and 9 if an application's packages bring
        // version 11 of System.Diagnostics.DiagnosticSource, as OpenTelemetry does.
        var advice = new InstrumentAdvice<double>();
        typeof(InstrumentAdvice<double>).GetProperty(nameof(advice.HistogramBucketBoundaries))!
            .SetValue(advice, bounds);
        return advice;
    }
}
