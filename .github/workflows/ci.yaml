name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade test builds an earlier commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # The runner image already has Chromium, Go, Java, Python and a C compiler.
      - name: Install system packages
        run: |
          # Tests start their own servers, so the packages must not start services.
          printf '#!/bin/sh\nexit 101\n' | sudo tee /usr/sbin/policy-rc.d
          sudo chmod +x /usr/sbin/policy-rc.d
          sudo apt-get update
          sudo DEBIAN_FRONTEND=noninteractive apt-get install --yes \
            bubblewrap gnutls-bin mariadb-server openssh-server prometheus redis-server slapd
      - name: Allow user namespaces, and servers in temporary directories
        run: |
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
          sudo apparmor_parser --remove /etc/apparmor.d/usr.sbin.slapd || echo 'slapd has no AppArmor profile loaded'
      - run: .ci/run
      - run: .ci/run docs upgrade
