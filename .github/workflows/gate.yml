name: gate

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      # The gate takes etcd from Debian. Its tests mount file systems and make network namespaces.
      image: debian:bookworm
      # Without an init process, the members that tests kill would stay as zombies. Under cgroup v2, tests can
      # limit memory and disks only in the host's cgroup namespace.
      options: --privileged --init --cgroupns=host
      volumes:
        - /dev:/dev
        # A volume on the host's file system. Some tests skip themselves on the container's overlay file system.
        - /tmp
    steps:
      - name: Install what the actions and the tests expect of a system
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl gcc git libc6-dev maven procps unzip
      - uses: actions/checkout@v7
        with:
          # Without the commit in .ci/linted-commit.txt, the Java linter would check all files.
          fetch-depth: 0
      - name: Let root use the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v7
        with:
          node-version: 22
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-reports
          path: "**/target/*-reports"
