# The documents as a site, on GitHub Pages: turn them on with the source "GitHub Actions".
name: site
on:
  push:
    branches: [main]
    paths: [docs/**, deploy/**, benchmarks/*.md, "*.md", client-sdk/**, src/**, .github/workflows/site.yml]
  workflow_dispatch:
permissions:
  contents: read
  pages: write
  id-token: write
concurrency:
  group: pages
  cancel-in-progress: true
jobs:
  publish:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    environment:
      name: github-pages
      url: ${{ steps.deployed.outputs.page_url }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      # Builds the site, and fails on a dead link.
      - run: tests/interop/run site
      - uses: actions/configure-pages@v6
      - uses: actions/upload-pages-artifact@v5
        with:
          path: artifacts/site
      - id: deployed
        uses: actions/deploy-pages@v5
