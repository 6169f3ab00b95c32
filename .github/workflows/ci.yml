name: CI

on:
  push:
    branches: [main]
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
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 26
      - run: sudo env "PATH=$PATH" .ci/run

  # This job and the build in release.yml pass their results on in an artifact, so they must not overlap.
  rotation:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    concurrency: results
    timeout-minutes: 360
    permissions:
      actions: read
      contents: read
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 26
      - name: Download the earlier results
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          run=$(gh api "repos/$GITHUB_REPOSITORY/actions/artifacts?name=results" --jq '[.artifacts[]
            | select(.expired | not) | .workflow_run | select(.head_repository_id == .repository_id)][0].id // empty')
          [ -z "$run" ] || gh run download "$run" --name results --dir "$RUNNER_TEMP/results"
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends docker-registry skopeo
      - run: node scripts/download-node.ts arm64 ppc64el
      - run: sudo env "PATH=$PATH" CI=true "MICROCEPH_VERIFY_DIR=$RUNNER_TEMP/results" npm run verify -- --minutes 240
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results
          path: |
            ${{ runner.temp }}/results/*.jsonl
            ${{ runner.temp }}/results/logs
          overwrite: true
