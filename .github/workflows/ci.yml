name: ci
on:
  push:
    branches: [main]
  pull_request:
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          # The test of the public API reads the last release from the history.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: sudo --preserve-env=DOTNET_ROOT env "PATH=$PATH" .ci/run

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: ./coord pack

  # What runs without Linux: the core's tests, the portable disk, TLS with a key, and the program as a user starts it.
  portable:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    defaults:
      run:
        shell: pwsh
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet test tests/Orleans.Coord.Consensus.Tests -c Release
      - run: dotnet test tests/Orleans.Coord.Tree.Tests -c Release
      - run: dotnet test tests/Orleans.Coord.Wal.Tests -c Release --filter FullyQualifiedName~Portable
      - run: dotnet test tests/Orleans.Coord.Tcp.Tests -c Release --filter FullyQualifiedName~KeyTests
      - name: Three silos serve, and a dump is UTF-8
        run: |
          ./coord key new ensemble.key
          $program = 'silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll'
          $silos = Start-Process dotnet -ArgumentList $program, 'up', '--nodes', '3' -PassThru -RedirectStandardOutput log
          try {
            for ($i = 0; $i -lt 180 -and -not (Select-String -Quiet '^ready ' log); $i++) { Start-Sleep 1 }
            ./coord create /x 'grüße 日本'
            ./coord dump /x > dump.json
            if (-not (Select-String -Quiet -Encoding utf8 'grüße 日本' dump.json)) { throw 'The dump has lost text.' }
          } finally {
            $silos.Kill($true)
            Get-Content log
          }
