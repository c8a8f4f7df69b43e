using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary>Znodes as a JSON array.</summary>
internal static class TreeJson
{
    /// <summary>Composes them one by one, because there may be millions.</summary>
    public static string Compose(IEnumerable<TreeNode> nodes, bool withData) => JsonText.Compose(json =>
    {
        json.WriteStartArray();
        foreach (TreeNode node in nodes)
        {
            JsonObject one = node.IsHidden ? new() { ["path"] = node.Path } : JsonText.Of(node.Path, node.Stat);
            if (node.IsDenied)
            {
                one["denied"] = true;
            }

            (withData ? one.WithData(node.Data.Span) : one).WriteTo(json);
        }

        json.WriteEndArray();
    });
}
