name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

# Every job fetches the whole history, because the upgrade tests build the released commits and the packages take their
# version from it. The lab needs root, and sudo would otherwise reset PATH and drop CI.
jobs:
  test:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: sudo env "PATH=$PATH" CI=true npm test

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: sudo env "PATH=$PATH" CI=true npm run test:long -- --shard=${{ matrix.shard }}/${{ strategy.job-total }}

  release:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      actions: read
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      # The release verifies this copy's signatures before it uses the copy.
      - name: Download the previous repository
        if: vars.NEW_REPOSITORY != 'true'
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh run download --name repository --dir dist/repository
      - name: Build and sign
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
        run: |
          sudo env "PATH=$PATH" npm run package -- --all
          (umask 077 && printenv RELEASE_KEY >"$RUNNER_TEMP/release-key.asc")
          sudo env "PATH=$PATH" npm run release -- --key "$RUNNER_TEMP/release-key.asc" dist/packages/*.deb
          rm "$RUNNER_TEMP/release-key.asc"
      - run: sudo env "PATH=$PATH" npm run package -- snap
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: dist/packages
          if-no-files-found: error
      - uses: actions/upload-artifact@v4
        with:
          name: repository
          path: dist/repository
          if-no-files-found: error
