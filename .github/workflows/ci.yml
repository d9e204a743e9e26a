name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The parts of .ci/run, each on a machine of its own.
  test:
    name: ${{ matrix.make }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        make:
          - test
          - lint
          - test-rest ONLY=test-daemons
          - test-rest ONLY=test-console
          - test-rest ONLY=test-nodes
          - test-rest EXCEPT='test-daemons test-console test-nodes'
    env:
      GOCACHE: /go/cache
      GOMODCACHE: /go/pkg/mod
    container:
      image: golang:1.27-bookworm
      # Tests create namespaces and mounts, and kill daemons whose children somebody has to reap.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the version comes from the tags
          persist-credentials: false
      - name: Let root use the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Name the cache, which is renewed each day
        id: cache
        run: |
          echo "job=$(go env GOVERSION)-${{ strategy.job-index }}" >>"$GITHUB_OUTPUT"
          echo "day=$(date +%F)" >>"$GITHUB_OUTPUT"
      - uses: actions/cache@v5
        with:
          path: |
            /go/cache
            /go/pkg/mod
          key: ${{ steps.cache.outputs.job }}-${{ steps.cache.outputs.day }}-${{ hashFiles('go.sum') }}
          restore-keys: ${{ steps.cache.outputs.job }}-
      - run: make ${{ matrix.make }}
        timeout-minutes: 50 # before the limit of the job, so that the results are kept
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ strategy.job-index }}
          path: bin/test-results
          retention-days: 14
