using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Orleans.Coord.Gateway;

/// <summary>The forms of the answers of the admin port and the dashboard.</summary>
internal static class AdminHttp
{
    private static readonly JsonWriterOptions _indented = new() { Indented = true };

    /// <summary>Lets a caller send a body of so many bytes; null for any size.</summary>
    public static void AllowBody(this HttpContext context, long? bytes)
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = bytes;
        }
    }

    /// <summary>Answers in JSON.</summary>
    public static Task WriteJsonAsync(this HttpContext context, JsonObject answer)
    {
        // Not pooled, because .NET's pool would keep the buffers of a long list once for each thread.
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, _indented))
        {
            answer.WriteTo(json);
        }

        context.Response.ContentType = "application/json; charset=utf-8";
        return context.Response.Body.WriteAsync(bytes.WrittenMemory).AsTask();
    }

    /// <summary>Answers with a command's name and what went wrong, as ZooKeeper does.</summary>
    public static Task WriteErrorAsync(this HttpContext context, string command, int status, string? error)
    {
        context.Response.StatusCode = status;
        return context.WriteJsonAsync(new JsonObject { ["command"] = command, ["error"] = error });
    }

    /// <summary>Answers with text.</summary>
    public static Task WriteTextAsync(
        this HttpContext context, string text, int status = StatusCodes.Status200OK, string type = "text/plain")
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = type + "; charset=utf-8";
        return context.Response.WriteAsync(text);
    }
}
