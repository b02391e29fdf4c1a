name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  # What a contributor runs, without root. Most mistakes fail here within minutes.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The tests of compatibility run the code of the last release.
          fetch-depth: 0
          persist-credentials: false
      - run: npm ci --no-audit --no-fund
      - run: npm run check
      - run: npm test

  # .ci/run has the only list of its stages, and divides them into jobs.
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        run: echo "jobs=$(.ci/run --jobs)" >> "$GITHUB_OUTPUT"

  test:
    needs: [quick, plan]
    strategy:
      fail-fast: false
      matrix:
        stages: ${{ fromJSON(needs.plan.outputs.jobs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # .ci/run needs Debian and root. Its clusters create network namespaces and mounts, and real nodes need a /tmp that is no overlay.
    container:
      image: node:26-bookworm
      options: --privileged --init --volume /tmp
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      # Each program has a folder that is named after its version or sources, so an older cache is safe to use.
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/causeway/programs
            ~/.cache/go-build
            ~/go/pkg/mod
          key: programs-${{ strategy.job-index }}-${{ hashFiles('test/cluster/programs/**', 'test/cluster/node/**', 'test/cluster/conformance.ts', 'test/clients/charts/helm.ts', 'test/clients/dns/coredns-versions.ts') }}
          restore-keys: programs-${{ strategy.job-index }}-
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - name: Let Git read the checkout, which another user owns
        run: git config --system --add safe.directory '*'
      - run: test/cluster/harness/real-nodes/delegate.sh .ci/run ${{ matrix.stages }}
