name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  stage:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, quick, simulations, digests, fuzz, live, hosts, browser, compat, real, node20, timing]
    uses: ./.github/workflows/run.yml
    with:
      arguments: ${{ matrix.stage }}
