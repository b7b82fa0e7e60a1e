name: Checks

on:
  pull_request:

concurrency:
  group: checks-${{ github.event.pull_request.number }}
  cancel-in-progress: true

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # the upgrade tests check out the releases
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: sudo env "PATH=$PATH" .ci/run
