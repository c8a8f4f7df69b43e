@echo off
rem The same as ./coord, for Windows: builds the program in silo-host, and runs it.
setlocal
set DOTNET_NOLOGO=1
set DOTNET_CLI_TELEMETRY_OPTOUT=1
set "program=%~dp0silo-host\bin\Release\net11.0\Orleans.Coord.SiloHost.dll"
where dotnet >nul 2>nul
if errorlevel 1 goto missing
if "%~1"=="test" goto test
if "%~1"=="pack" goto pack

rem Only `up` looks for changed sources, because that takes some seconds.
if exist "%program%" if not "%~1"=="up" goto run
echo coord: building ... 1>&2
dotnet build "%~dp0silo-host" -c Release -v quiet -nodeReuse:false -p:RunAnalyzers=false 1>&2
if errorlevel 1 exit /b 1

:run
if "%~1"=="" goto help
dotnet "%program%" %*
exit /b %errorlevel%

:help
dotnet "%program%" --help
exit /b

:missing
echo coord: the .NET SDK 11 is not installed: get it from https://dot.net and try again 1>&2
exit /b 1

:pack
set "options=-c Release -p:RunAnalyzers=false -v quiet -nodeReuse:false"
set "packages=%~dp0artifacts\packages"
dotnet build "%~dp0client-sdk\Packages.slnf" %options%
if errorlevel 1 exit /b 1
dotnet pack "%~dp0silo-host" %options% -o "%packages%"
if errorlevel 1 exit /b 1
dotnet pack "%~dp0templates\Orleans.Coord.Templates.csproj" %options% -o "%packages%"
if errorlevel 1 exit /b 1
rem client-sdk\Engine.targets says why this is a step of its own.
dotnet pack "%~dp0client-sdk\Packages.slnf" %options% -o "%packages%" -p:NoBuild=true -p:CoordPacking=true
if errorlevel 1 exit /b 1
dir /b "%packages%"
exit /b

:test
for %%p in (Primitives Jute Consensus Tree Replication) do dotnet test "%~dp0tests\Orleans.Coord.%%p.Tests" -c Release || exit /b 1
dotnet test "%~dp0tests\Orleans.Coord.Wal.Tests" -c Release --filter "FullyQualifiedName~Portable" || exit /b 1
dotnet test "%~dp0tests\Orleans.Coord.Tcp.Tests" -c Release --filter "FullyQualifiedName~KeyTests" || exit /b 1
echo Left out, because they need Linux: the other test projects, and the interop tests.
