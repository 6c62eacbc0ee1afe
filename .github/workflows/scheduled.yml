# The tests that CI omits. The run's number is its TEST_SEED, and appears in the names of the jobs.
name: Scheduled

on:
  schedule:
    - cron: '17 2 * * 0'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    name: long ${{ matrix.shard }}, TEST_SEED=${{ github.run_number }}
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    uses: ./.github/workflows/run.yml
    with:
      arguments: -- npm run test:long -- --shard ${{ matrix.shard }}/8
      seed: ${{ github.run_number }}
      durations: durations-${{ matrix.shard }}

  fresh-seeds:
    name: ${{ matrix.stage }}, TEST_SEED=${{ github.run_number }}
    strategy:
      fail-fast: false
      matrix:
        stage: [quick, simulations, fuzz, live]
    uses: ./.github/workflows/run.yml
    with:
      arguments: ${{ matrix.stage }}
      seed: ${{ github.run_number }}

  mutants:
    strategy:
      fail-fast: false
      matrix:
        group: [bugs, rules]
    uses: ./.github/workflows/run.yml
    with:
      arguments: -- npm run test:mutation -- ${{ matrix.group }}
