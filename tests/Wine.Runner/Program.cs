// Runs an assembly's tests under Wine, and writes each result as a line of JSON into a file. `dotnet vstest` hangs
// there, and xunit's console loads the assembly twice, so that Orleans finds each grain class twice.
// Usage: TESTS.dll RESULTS [-method PATTERN | -nomethod PATTERN]...
using System.Text.Json;
using Xunit.Runners;

var filters = new XunitFilters();
foreach (string[] filter in args[2..].Chunk(2))
{
    (filter[0] == "-method" ? filters.IncludedMethods : filters.ExcludedMethods).Add(filter[1]);
}

using TextWriter results = TextWriter.Synchronized(new StreamWriter(args[1]) { AutoFlush = true });
var ended = new TaskCompletionSource();
AssemblyRunner runner = AssemblyRunner.WithoutAppDomain(Path.GetFullPath(args[0]));
runner.TestCaseFilter = filters.Filter;
runner.OnTestPassed = test => Write(test, failure: null);
runner.OnTestFailed = test => Write(test, $"{test.ExceptionType}: {test.ExceptionMessage}");
runner.OnExecutionComplete = _ => ended.SetResult();
runner.Start(new AssemblyRunnerStartOptions());
await ended.Task;
results.WriteLine("end");

// A failed test may have left threads behind.
Environment.Exit(0);

void Write(TestInfo test, string? failure) => results.WriteLine(JsonSerializer.Serialize(
    new { name = test.TestDisplayName, method = $"{test.TypeName}.{test.MethodName}", failure }));
