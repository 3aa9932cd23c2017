# tests/run --ci (at most 60 minutes) for each change, and the shards of tests/run --long every night. See docs/contributing/testing.md.
name: tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  standard:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests build the released commits
          persist-credentials: false
      - run: .ci/container
        timeout-minutes: 90
      - if: failure()
        run: sudo tar -czf logs.tar.gz build/log
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: logs.tar.gz

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24,
                25, 26, 27, 28, 29, 30, 31, 32, 33, 34]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/container --long --shard ${{ matrix.shard }}/${{ strategy.job-total }}
        timeout-minutes: 90
      - if: failure()
        run: sudo tar -czf logs.tar.gz build/log
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.shard }}
          path: logs.tar.gz

  # The published programs and images, from `triarch bundle create`. See tests/lab/README.md.
  published:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        scenario: [smoke, setup, lifecycle, dual_stack]
    env:
      LAB_BUNDLE: download
      LAB_OLD_BUNDLE: download
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/container lab/${{ matrix.scenario }}
        timeout-minutes: 90
      - if: failure()
        run: sudo tar -czf logs.tar.gz build/log
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-published-${{ matrix.scenario }}
          path: logs.tar.gz
