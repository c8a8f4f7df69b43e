using CoordWeb;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// All processes with this name share their locks and jobs. Keep it if you rename the project.
builder.AddCoordPostgres("db", coord => coord.Name = "CoordWeb");
builder.Services.AddShop();

WebApplication app = builder.Build();
app.MapShop();
app.MapHealthChecks("/health");

// Like this, it answers only in Development, and only on this machine. To let your operators in, add
// .RequireAuthorization(policy => policy.RequireRole("support")).
app.MapCoordDashboard();
app.Run();
