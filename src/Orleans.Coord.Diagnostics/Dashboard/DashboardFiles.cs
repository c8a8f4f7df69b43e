using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.StaticFiles;

namespace Orleans.Coord.Diagnostics;

/// <summary>The dashboard's page, and the headers that keep everything else out of it.</summary>
internal static class DashboardFiles
{
    // The page may load only what this server serves. It cannot send forms anywhere, and no other page can frame it.
    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    private static readonly FileExtensionContentTypeProvider _types = new();

    /// <summary>Adds the headers of every answer, data included.</summary>
    public static void AddHeaders(HttpResponse response)
    {
        response.Headers.ContentSecurityPolicy = Policy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "no-referrer";
        response.Headers["Cross-Origin-Opener-Policy"] = "same-origin";
    }

    /// <summary>Answers in JSON.</summary>
    public static Task WriteAsync(HttpContext context, JsonObject answer) =>
        WriteAsync(context, answer.ToJsonString(), "application/json");

    /// <summary>Answers with text.</summary>
    public static Task WriteAsync(HttpContext context, string text, string type = "text/plain") =>
        TypedResults.Text(text, type + "; charset=utf-8").ExecuteAsync(context);

    /// <summary>Sends the file that the route names, or the page itself.</summary>
    public static async Task SendAsync(HttpContext context, DashboardHost host)
    {
        string? name = context.Request.RouteValues["file"] as string;
        string address = (context.Request.PathBase + context.Request.Path).ToUriComponent();
        if (name is null && !address.EndsWith('/'))
        {
            // The page names its parts relative to the folder, so it also works behind a proxy.
            context.Response.Redirect(address[(address.LastIndexOf('/') + 1)..] + "/");
            return;
        }

        if (name == "host.js")
        {
            var about = new JsonObject
            {
                ["isApplication"] = host.IsApplication, ["isReadOnly"] = host.IsReadOnly,
                ["loginHelp"] = host.LoginHelp,
            };
            await WriteAsync(context, $"export const host = {about.ToJsonString()};\n", "text/javascript");
            return;
        }

        name ??= "index.html";
        await using Stream? content = typeof(DashboardFiles).Assembly.GetManifestResourceStream("dashboard/" + name);
        if (content is null || !_types.TryGetContentType(name, out string? type))
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        context.Response.ContentType = type + "; charset=utf-8";
        context.Response.ContentLength = content.Length;
        await content.CopyToAsync(context.Response.Body, context.RequestAborted);
    }
}
