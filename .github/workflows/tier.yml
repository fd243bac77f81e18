# SPDX-License-Identifier: Apache-2.0
name: Run a tier

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      results:
        description: The name of the artifact with the results and logs
        type: string
        required: true

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    container:
      image: swift:6.3-bookworm
      # Tests create network namespaces, mounts and loop devices.
      options: --init --privileged
      volumes:
        - /dev:/dev
    env:
      KVD_RESP_COMPATIBILITY: /opt/resp-compatibility
    steps:
      - uses: actions/checkout@v4
        with:
          # Some tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git clone --depth 1 https://github.com/tair-opensource/resp-compatibility "$KVD_RESP_COMPATIBILITY"
      - uses: actions/cache@v4
        with:
          path: ~/.cache/kvd-tests/kvd-*
          key: earlier-releases-${{ inputs.results }}-${{ hashFiles('Tests/Process/harness/releases.py') }}
      - run: ${{ inputs.command }} --strict
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ inputs.results }}
          path: .test-results
          include-hidden-files: true
