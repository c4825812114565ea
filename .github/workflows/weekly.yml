# Advisories and new versions of Node arrive without a commit.
name: weekly

on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  make:
    name: make ${{ matrix.targets }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        # The other suites of test-slow need Debian 12, cgroup v1 or Debian's Chromium.
        targets:
          - vuln
          - wheels fuzz-short fuzz-http test-tlog test-soak
          - test-race-rest test-race-long
          - test-python-long test-frameworks test-python-hosts test-readme
          - test-clients test-hooks test-hide test-http2 test-presets test-rotation
          - test-agents test-sandbox-agents test-sandbox-programs
          - test-oldest-python test-sandbox test-login test-postgres test-team
          - test-spire test-keycloak test-vault
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # some suites build the released commits
      - uses: actions/setup-go@v6
        with:
          go-version-file: deploy/go-version
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v6
        with:
          node-version: latest
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo apt-get update -q && sudo apt-get install -q -y --no-install-recommends bubblewrap
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make --keep-going EXAMPLES=20 NODE_VERSION=latest ${{ matrix.targets }}
