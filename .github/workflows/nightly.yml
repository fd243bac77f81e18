# SPDX-License-Identifier: Apache-2.0
name: Nightly tier

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    uses: ./.github/workflows/tier.yml
    with:
      command: .ci/nightly
      results: nightly
