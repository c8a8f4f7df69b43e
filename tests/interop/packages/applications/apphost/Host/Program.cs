// Three servers, and an Orleans silo that keeps membership, reminders and states on them.
IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);
var coord = builder.AddCoord("coord", members: 3);
var cluster = builder.AddOrleans("cluster")
    .WithClustering(coord)
    .WithGrainStorage("Default", coord)
    .WithReminders(coord);
builder.AddDotnetProject("silo", "../Silo/Silo.csproj")
    .WithReference(cluster)
    .WaitFor(coord)
    .WithEnvironment("PROGRESS", Environment.GetEnvironmentVariable("PROGRESS"));
builder.Build().Run();
