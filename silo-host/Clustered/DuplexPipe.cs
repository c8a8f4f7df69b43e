using System.IO.Pipelines;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>Both directions of one of Orleans' connections.</summary>
internal sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;
