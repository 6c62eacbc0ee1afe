# The job that the other workflows share: .ci/run, as root on Debian.
name: Run

on:
  workflow_call:
    inputs:
      arguments:
        description: The arguments of .ci/run
        type: string
        required: true
      seed:
        description: The value of TEST_SEED
        type: string
        default: '0'
      durations:
        description: The name of an artifact for the durations of the long tests
        type: string
        default: ''

jobs:
  run:
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      # Tests wait for killed processes to disappear, so orphans must be reaped. Chromium needs shared memory.
      options: --init --shm-size 2g
    env:
      TEST_SEED: ${{ inputs.seed }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The compatibility tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - name: Let root use the checkout, which belongs to the runner's user
        run: git config --system --add safe.directory '*'
      - run: apt-get update -qq && apt-get install -y -qq python3-venv
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run ${{ inputs.arguments }}
      - if: ${{ !cancelled() && inputs.durations != '' }}
        uses: actions/upload-artifact@v7
        with:
          name: ${{ inputs.durations }}
          path: .cache/long-durations.json
          include-hidden-files: true
