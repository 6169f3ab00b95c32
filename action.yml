name: microceph-mesh-s3
description: Runs Ceph 20 with S3 over TLS on this runner, for tests
inputs:
  channel:
    description: >-
      A channel of MicroCeph's snap, such as tentacle/stable. It selects nothing, because each version of this action
      contains one Ceph release. The action warns if the channel names another release.
    default: ""
  devname:
    description: Taken as MicroCeph's action takes it, and not used. OSDs are in loop files.
    default: ""
  accesskey:
    description: Access key of the user that is made
    default: access_key
  secretkey:
    description: Secret key of the user that is made
    default: secret_key
  bucket:
    description: Bucket that is made
    default: testbucket
  osdsize:
    description: Size of each of the three OSDs; the files grow with what is written
    default: 5G
outputs:
  s3config:
    description: >-
      Path of a file to source. It says S3_SERVER_URL, S3_ACCESS_KEY, S3_SECRET_KEY, S3_BUCKET, S3_REGION and
      S3_CA_BUNDLE_PATH.
    value: ${{ steps.s3.outputs.s3config }}
runs:
  using: composite
  steps:
    # The week is part of the key, so that a package is rebuilt with Debian's security fixes.
    - id: package
      shell: bash
      run: |
        cd "$GITHUB_ACTION_PATH"
        sources=$(find bin packaging scripts src package.json package-lock.json -type f -print0 |
          LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum)
        echo "key=microceph-mesh-$(uname -m)-$(date -u +%G-%V)-${sources%% *}" >>"$GITHUB_OUTPUT"
        echo "directory=$RUNNER_TEMP/microceph-mesh-package" >>"$GITHUB_OUTPUT"
    - id: cache
      uses: actions/cache/restore@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
      with:
        key: ${{ steps.package.outputs.key }}
        path: ${{ steps.package.outputs.directory }}
    - id: s3
      shell: bash
      env:
        MICROCEPH_CHANNEL: ${{ inputs.channel }}
        MICROCEPH_ACCESS_KEY: ${{ inputs.accesskey }}
        MICROCEPH_SECRET_KEY: ${{ inputs.secretkey }}
        MICROCEPH_BUCKET: ${{ inputs.bucket }}
        MICROCEPH_OSD_SIZE: ${{ inputs.osdsize }}
        MICROCEPH_PACKAGE_DIR: ${{ steps.package.outputs.directory }}
      run: sudo --preserve-env=PATH,GITHUB_OUTPUT,MICROCEPH_CHANNEL,MICROCEPH_ACCESS_KEY,MICROCEPH_SECRET_KEY,MICROCEPH_BUCKET,MICROCEPH_OSD_SIZE,MICROCEPH_PACKAGE_DIR sh "$GITHUB_ACTION_PATH/scripts/action.sh"
    - if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
      with:
        key: ${{ steps.package.outputs.key }}
        path: ${{ steps.package.outputs.directory }}
