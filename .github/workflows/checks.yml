name: Checks

on:
  pull_request:
  push:
    branches: [main]

# a newer push cancels the run of its pull request, but every push to main is checked to the end
concurrency:
  group: checks-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

permissions:
  contents: read

env:
  # empty for a push, which therefore runs the whole of .ci/run
  BASE: ${{ github.event.pull_request.base.sha }}

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v7
        with:
          # the change is found by comparing with the base
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      - id: list
        # named, it has pipefail
        shell: bash
        run: |
          jobs=$(.ci/run --list-jobs ${BASE:+--changed "$BASE"} | jq --raw-input --null-input --compact-output '[inputs]')
          echo "jobs=$jobs" >> "$GITHUB_OUTPUT"

  job:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.jobs) }}
    name: ${{ matrix.job }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          # the upgrade tests check out the releases
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: sudo env "PATH=$PATH" .ci/run --job "$JOB" ${BASE:+--changed "$BASE"}
        env:
          JOB: ${{ matrix.job }}

  # The check to require for a merge, since the jobs above differ from one change to the next.
  checks:
    needs: [list, job]
    # GitHub takes a skipped job for a passed one, so this one also runs after a failure or a cancellation
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - name: Fail unless every chosen job has passed
        env:
          LIST: ${{ needs.list.result }}
          JOBS: ${{ needs.job.result }}
        run: |
          echo "choosing the jobs: $LIST; the chosen jobs: $JOBS"
          [ "$LIST" = success ] && [ "$JOBS" = success ]
