name: Release

on:
  push:
    tags: ['v*']

# each job says what it needs
permissions: {}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          # the upgrade tests check out the releases
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: sudo env "PATH=$PATH" .ci/release "$GITHUB_REF_NAME"
      # root's .pgraft/ is private
      - run: sudo cp -r .pgraft/release "$RUNNER_TEMP/release"
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  suites:
    permissions:
      contents: read
    uses: ./.github/workflows/suites.yml

  # with the right to write, and so not where the tests and their packages run
  attach:
    needs: [test, suites]
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" ./*.tgz --verify-tag --title "$GITHUB_REF_NAME" --notes-file notes.md
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
