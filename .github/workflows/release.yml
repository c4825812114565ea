name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check that the tag matches the version
        run: echo "${GITHUB_REF_NAME#v}" | diff - cmd/hexrd/VERSION
      - uses: actions/setup-go@v6
        with:
          go-version-file: deploy/go-version
          cache: false # a release uses nothing that another run left
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: sudo apt-get update -q && sudo apt-get install -q -y --no-install-recommends buildah ca-certificates
      - run: sudo env "PATH=$PATH" make release # buildah needs root
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: bin/release
          if-no-files-found: error

  # Only this job may write, and it runs none of the build's dependencies.
  draft:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "hexrd ${GITHUB_REF_NAME#v}" --notes "" ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
