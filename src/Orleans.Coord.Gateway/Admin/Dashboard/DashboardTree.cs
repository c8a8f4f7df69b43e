using System.Text;
using System.Text.Json.Nodes;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>Reads a znode, or some of its children's names, for the page.</summary>
internal sealed class DashboardTree(ITreeReader tree, TreeCaller caller, CancellationToken cancellationToken)
{
    private const string Invalid = "This is not a valid path: it must begin with a slash, and must not end with one";

    /// <summary>The znode's parts that its access control list lets the caller read.</summary>
    public async Task<JsonObject> ReadAsync(string path) =>
        !ZnodePath.IsValid(Encoding.UTF8.GetBytes(path)) ? DashboardJson.Failed(path, Invalid)
        : await tree.ReadAsync(caller, [(OpCode.GetData, path), (OpCode.GetAcl, path)], cancellationToken)
            is [var data, var acl] ? Describe(path, data, acl)
        : DashboardJson.Failed(path, DashboardJson.NotServed);

    /// <summary>The next children's names.</summary>
    public async Task<JsonObject> ListAsync(string path, string after, ChildSearch search) =>
        !ZnodePath.IsValid(Encoding.UTF8.GetBytes(path)) ? DashboardJson.Failed(path, Invalid)
        : await tree.ListPageAsync(caller, path, after, search.Limit, cancellationToken) switch
        {
            null => DashboardJson.Failed(path, DashboardJson.NotServed),
            { Code: CoordErrorCode.Ok } page => Describe(page, search),
            var refused => DashboardJson.Failed(path, refused.Code),
        };

    private static JsonObject Describe(TreeReply page, ChildSearch search)
    {
        var reader = new JuteReader(page.Body.Span);
        return search.Answer(reader.ReadTexts(), reader.ReadStat(), reader.ReadBool());
    }

    // Who may read the data may also read the list. An administrator of the znode may read only the list.
    private static JsonObject Describe(string path, TreeReply data, TreeReply acl)
    {
        if (acl.Code != CoordErrorCode.Ok)
        {
            return DashboardJson.Failed(path, acl.Code);
        }

        var aclReader = new JuteReader(acl.Body.Span);
        var dataReader = new JuteReader(data.Body.Span);
        IEnumerable<Acl>? entries = aclReader.ReadAcl();
        return DashboardJson.Znode(
            path, aclReader.ReadStat(), data.Code, data.Code == CoordErrorCode.Ok ? dataReader.ReadBuffer() : default,
            entries);
    }
}
