namespace Orleans.Coord.Simulation;

/// <summary>What a seed decides: one group, or a grid of them.</summary>
internal interface ISimulation
{
    ulong Seed { get; }

    /// <summary>A hash over all that happened: equal for equal runs.</summary>
    ulong TraceHash { get; }

    SimFigures Figures { get; }

    /// <exception cref="SimViolationException">A checker saw a promise broken.</exception>
    void Run();

    /// <summary>The newest events and the state of everyone, for the message of a failure.</summary>
    string Describe();
}
