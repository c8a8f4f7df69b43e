# A tag v1.2.3 makes a release: packages, programs, Debian packages, chart, site and checksums, and the image.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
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
      - run: sudo --preserve-env=PATH,DOTNET_ROOT .ci/run

  # Tests the upgrade from the previous release, and installs and runs the packages.
  upgrade:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - name: The release before
        run: |
          previous=$(git describe --tags --abbrev=0 --match 'v*' "$GITHUB_REF_NAME^" 2>/dev/null || true)
          [ -z "$previous" ] || echo "COORD_PREVIOUS=$previous" >>"$GITHUB_ENV"
      - run: sudo --preserve-env=PATH,DOTNET_ROOT,COORD_PREVIOUS tests/interop/run --only upgrade
      - run: sudo --preserve-env=PATH,DOTNET_ROOT tests/interop/run --only shipping

  release:
    needs: [test, upgrade]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: deploy/release "${GITHUB_REF_NAME#v}"
      - name: Release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes \
            $(find artifacts/release -type f ! -path '*/packages/*') artifacts/release/packages/*.nupkg
      - name: NuGet packages
        env:
          NUGET_KEY: ${{ secrets.NUGET_KEY }}
        if: env.NUGET_KEY != ''
        run: |
          dotnet nuget push "artifacts/release/packages/*.nupkg" --api-key "$NUGET_KEY" \
            --source https://api.nuget.org/v3/index.json --skip-duplicate

  image:
    needs: [test, upgrade]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: names
        uses: docker/metadata-action@v6
        with:
          images: ghcr.io/${{ github.repository_owner }}/coord
          tags: |
            type=semver,pattern={{version}}
            type=semver,pattern={{major}}.{{minor}}
      - uses: docker/build-push-action@v7
        with:
          context: .
          file: deploy/docker/Dockerfile
          platforms: linux/amd64,linux/arm64
          push: true
          tags: ${{ steps.names.outputs.tags }}
