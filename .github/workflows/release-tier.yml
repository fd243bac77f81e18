# SPDX-License-Identifier: Apache-2.0
name: Release tier

on:
  schedule:
    - cron: "17 5 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release:
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4]
    uses: ./.github/workflows/tier.yml
    with:
      command: .ci/full --part ${{ matrix.part }}/4
      results: release-${{ matrix.part }}
  long:
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2]
    uses: ./.github/workflows/tier.yml
    with:
      command: .ci/full fuzz mutants stored_cases long_tests fault_test:long --without unit --part ${{ matrix.part }}/2
      results: long-${{ matrix.part }}
