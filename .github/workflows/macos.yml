# SPDX-License-Identifier: Apache-2.0
name: macOS

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: macos-26
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Select the newest Xcode
        run: |
          sudo xcode-select --switch "$(printf '%s\n' /Applications/Xcode_*.app | sort -V | tail -n 1)"
          swift --version
      - name: Install OpenSSL for the TLS tests, and redis-cli for the README
        run: brew install openssl@3 redis
      - run: swift test
      - name: Run the README's commands
        run: python3 Tests/Process/documentation/readme_commands.py
