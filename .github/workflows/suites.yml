name: Release suites

on:
  workflow_call:
    inputs:
      nightly:
        description: Run at the full depth, with the repeats and the campaigns
        type: boolean
        default: false
  workflow_dispatch:

permissions:
  contents: read

env:
  SCRIPT: ${{ inputs.nightly && '.ci/nightly' || '.ci/suites' }}

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      - id: list
        # named, it has pipefail
        shell: bash
        run: |
          suites=$("$SCRIPT" --list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "suites=$suites" >> "$GITHUB_OUTPUT"

  suite:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    name: ${{ matrix.suite }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.nightly && 360 || 120 }}
    steps:
      - uses: actions/checkout@v7
        with:
          # the upgrade tests check out the releases
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: sudo env "PATH=$PATH" "$SCRIPT" "$SUITE"
        env:
          SUITE: ${{ matrix.suite }}
