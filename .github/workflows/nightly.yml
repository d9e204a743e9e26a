name: Long runs

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    name: ${{ matrix.run }}
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        run: [explorer, race, stress, soak, search, crash, fuzz, devices, suites, guides, install, release, upgrades]
    container:
      image: golang:1.27-bookworm
      # devices, guides, install and release create namespaces, and install also control groups.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # install and upgrades build earlier commits
          persist-credentials: false
      - name: Let root use the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - if: matrix.run == 'release' || matrix.run == 'suites'
        uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: make check-release RUNS=${{ matrix.run }}
        timeout-minutes: 340 # before the limit of the job, so that the logs are kept
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.run }}
          path: |
            bin/check-release
            bin/roots/*.log
            bin/suite-results
          retention-days: 14
