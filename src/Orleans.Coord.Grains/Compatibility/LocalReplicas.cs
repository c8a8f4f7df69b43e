using System.ComponentModel;

namespace Orleans.Coord.Grains;

/// <content>What programs written against earlier releases use.</content>
public sealed partial class LocalReplicas
{
    /// <summary>Whether the budget for requests is short.</summary>
    [Obsolete("The grains obey the replica's budgets by themselves.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasManyCalls => Find(OwnId) is not null && BudgetsOf(Own).AreRequestsShort;

    /// <summary>Whether the budget for replies is short.</summary>
    [Obsolete("The grains obey the replica's budgets by themselves.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasManyUnsentAnswers => Find(OwnId) is not null && BudgetsOf(Own).Replies.IsShort;
}
