using System.Text.Json;

namespace Orleans.Coord.Cli;

/// <summary>Znodes as a JSON array.</summary>
internal static class TreeJson
{
    /// <summary>Writes them.</summary>
    public static void Write(Utf8JsonWriter json, IEnumerable<TreeNode> nodes, bool withData)
    {
        json.WriteStartArray();
        foreach (TreeNode node in nodes)
        {
            json.WriteStartObject();
            if (node.IsHidden)
            {
                json.WriteString("path", node.Path);
            }
            else
            {
                JsonText.Write(json, node.Path, node.Stat);
            }

            if (node.IsDenied)
            {
                json.WriteBoolean("denied", true);
            }

            if (withData)
            {
                DataText.Write(json, "data", node.Data.Span);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
