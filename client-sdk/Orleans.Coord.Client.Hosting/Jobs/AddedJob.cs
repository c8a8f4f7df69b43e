namespace Orleans.Coord.Client.Hosting;

/// <summary>One call of <c>AddCoordJob</c>, as a service.</summary>
internal sealed record AddedJob(string Name, string? ClientKey);
