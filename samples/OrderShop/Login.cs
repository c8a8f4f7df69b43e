using System.Security.Claims;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Authentication;

namespace OrderShop;

/// <summary>Stands for the login that a real shop has already.</summary>
internal static class Login
{
    public const string Support = "support";

    private const string Form = """
        <!doctype html><title>Order shop</title><link rel="icon" href="data:,">
        <form method="post">
          <label>Name <input name="name" required autofocus></label>
          <label>Password <input name="password" type="password" required></label>
          <button>Log in</button>
        </form>
        """;

    public static void MapLogin(this WebApplication app, string password)
    {
        app.MapGet("/login", () => Results.Content(Form, "text/html"));
        app.MapPost("/login", async (HttpRequest request) =>
        {
            IFormCollection form = await request.ReadFormAsync();
            if (!CryptographicOperations.FixedTimeEquals(
                Encoding.UTF8.GetBytes($"{form["password"]}"), Encoding.UTF8.GetBytes(password)))
            {
                return Results.Redirect("/login");
            }

            Claim[] claims = [new(ClaimTypes.Name, $"{form["name"]}"), new(ClaimTypes.Role, Support)];
            await request.HttpContext.SignInAsync(new(new ClaimsIdentity(claims, "password")));
            return Results.Redirect("/coord/");
        });
    }
}
