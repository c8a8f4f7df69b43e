using System.ComponentModel;

namespace Orleans.Coord.Tree;

/// <content>What programs written against earlier releases use.</content>
public static partial class FeatureLevels
{
    /// <summary>Level 12. A constant cannot follow later levels, so use <see cref="Latest"/>.</summary>
    [Obsolete("This constant stays at 12. Use FeatureLevels.Latest.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const byte Newest = ShortQuotas;
}
