namespace Orleans.Coord.Consensus;

/// <summary>Guards the bugs that tests plant in this project. Directory.Build.props says how.</summary>
internal static class Plants
{
#if COORD_PLANTS
    public const bool Built = true;
#else
    public const bool Built = false;
#endif
}
