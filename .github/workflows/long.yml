name: long
on:
  schedule:
    - cron: '17 1 * * 6'
  workflow_dispatch:
jobs:
  parts:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v6
      - id: list
        working-directory: tests/interop
        run: |
          names=$(python3 -c 'import json, run_suites; print(json.dumps(["unit", *run_suites.PARTS]))')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  # Each part has a machine of its own, because chaos and the soak judge times and trends.
  test:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          # Some suites build earlier releases.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: sudo --preserve-env=PATH,DOTNET_ROOT ./coord test --long ${{ matrix.part }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs-${{ matrix.part }}
          path: artifacts/chaos
          if-no-files-found: ignore
