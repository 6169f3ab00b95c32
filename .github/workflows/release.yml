# Publishes a tag, rebuilds the newest release with Debian's security fixes, and promotes a build. See docs/publish.md.
name: Release

on:
  push:
    tags: ["v*"]
  schedule:
    - cron: "43 9 * * *"
  workflow_dispatch:
    inputs:
      build:
        description: The build in edge to promote to stable
        required: true

permissions:
  contents: read

env:
  REGISTRY: ghcr.io

jobs:
  # The output is empty until a first release exists, so a schedule then does nothing.
  plan:
    if: github.event_name != 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      tag: ${{ github.event_name == 'push' && github.ref_name || steps.newest.outputs.tag }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 26
          package-manager-cache: false
      - id: newest
        run: node scripts/publish.ts newest
        env:
          GITHUB_TOKEN: ${{ github.token }}

  # The lab needs root, and sudo would otherwise reset PATH and drop the variables.
  build:
    needs: plan
    if: needs.plan.outputs.tag != ''
    # A tag's check continues the results of the rotation in ci.yml. A rebuild starts without results, because a failure
    # on main must not hold up the fix for an older tag.
    concurrency: ${{ github.event_name == 'push' && 'results' || 'rebuild' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 340
    permissions:
      actions: read
      contents: read
    outputs:
      due: ${{ steps.compare.outputs.due }}
    env:
      TAG: ${{ needs.plan.outputs.tag }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          ref: refs/tags/${{ needs.plan.outputs.tag }}
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 26
          check-latest: true
          package-manager-cache: false
      - name: Download the Node.js project's builds, and check their signature
        run: node scripts/download-node.ts amd64 arm64
      # The packages of a release must be built together. The release check then tests this amd64 file.
      - name: Build the packages, which name this repository and its public keys
        env:
          RELEASE_KEYRING: ${{ vars.RELEASE_KEYRING }}
        run: >-
          sudo env "PATH=$PATH" MICROCEPH_CHECK_LAYOUTS=1 "MICROCEPH_PUBLISH_KEYRING=$RELEASE_KEYRING"
          "MICROCEPH_PUBLISH_URL=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download" npm run package -- --all
          --node amd64=dist/node/amd64 --node arm64=dist/node/arm64
      - id: compare
        run: node scripts/publish.ts compare "$TAG"
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - name: Build the image
        if: steps.compare.outputs.due == 'true'
        run: |
          sudo env "PATH=$PATH" MICROCEPH_CHECK_LAYOUTS=1 npm run package -- image --node amd64=dist/node/amd64
          sudo chown "$(id -u)" dist/packages
      # A machine from an older stick gets a later build from its cluster, so a rebuild needs no stick.
      - name: Build the USB stick
        if: steps.compare.outputs.due == 'true' && github.event_name == 'push'
        run: sudo env "PATH=$PATH" npm run package -- stick --package dist/packages/microceph-mesh_*_amd64.deb
      - name: Collect the sources
        if: steps.compare.outputs.due == 'true'
        run: node scripts/publish.ts sources "$TAG"
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - name: Download the earlier results
        if: steps.compare.outputs.due == 'true' && github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          run=$(gh api "repos/$GITHUB_REPOSITORY/actions/artifacts?name=results" --jq '[.artifacts[]
            | select(.expired | not) | .workflow_run | select(.head_repository_id == .repository_id)][0].id // empty')
          [ -z "$run" ] || gh run download "$run" --name results --dir "$RUNNER_TEMP/results"
      - name: Run the release check
        if: steps.compare.outputs.due == 'true'
        run: sudo env "PATH=$PATH" CI=true "MICROCEPH_VERIFY_DIR=$RUNNER_TEMP/results" npm run verify -- --release
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always() && steps.compare.outputs.due == 'true'
        with:
          name: ${{ github.event_name == 'push' && 'results' || 'rebuild-results' }}
          path: |
            ${{ runner.temp }}/results/*.jsonl
            ${{ runner.temp }}/results/logs
          overwrite: true
      - name: Build the snap, which stays an artifact
        if: steps.compare.outputs.due == 'true' && github.event_name == 'push'
        # The snap is neither checked nor published, so its failure must not discard a checked release.
        continue-on-error: true
        run: sudo env "PATH=$PATH" MICROCEPH_CHECK_LAYOUTS=1 npm run package -- snap --node amd64=dist/node/amd64
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: steps.compare.outputs.due == 'true'
        with:
          name: packages
          path: dist/packages
          if-no-files-found: error
          compression-level: 0
          retention-days: 14
          overwrite: true

  # Only this job has the key and write access. It installs no npm package, and runs nothing that was built.
  # A scheduled run also gets here without a build, to complete an interrupted publication and to keep the schedules on.
  publish:
    needs: [plan, build]
    if: >-
      !cancelled() && (github.event_name == 'workflow_dispatch' || needs.build.result == 'success'
      || github.event_name == 'schedule' && needs.plan.outputs.tag != '')
    environment: release
    concurrency: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      actions: write
      contents: write
      issues: write
      packages: write
    env:
      GITHUB_TOKEN: ${{ github.token }}
      HAS_BUILD: ${{ needs.build.result == 'success' && needs.build.outputs.due == 'true' }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        if: env.HAS_BUILD == 'true'
        with:
          name: packages
          path: dist/packages
      - name: Compare the files with those that were checked
        if: env.HAS_BUILD == 'true'
        run: |
          cd dist/packages
          sha256sum --check --strict VERIFIED SHA256SUMS
          find . -name '*.img.sha256' -exec sha256sum --check --strict {} +
      - run: printenv GITHUB_TOKEN | skopeo login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY"
      - name: Sign and publish
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
          RELEASE_KEYRING: ${{ vars.RELEASE_KEYRING }}
          TAG: ${{ needs.plan.outputs.tag }}
          BUILD: ${{ inputs.build }}
        run: |
          if [ "$GITHUB_EVENT_NAME" = workflow_dispatch ]; then
            node scripts/publish.ts promote "$BUILD"
          elif [ "$HAS_BUILD" = true ]; then
            node scripts/publish.ts add "$TAG"
          else
            node scripts/publish.ts complete
          fi
      # GitHub disables a schedule after 60 days without activity in the repository.
      - name: Keep the schedule enabled
        if: ${{ !cancelled() }}
        run: node scripts/publish.ts keep-schedule
