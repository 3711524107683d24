name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly

defaults:
  run:
    # Unlike the default, this fails if any command of a pipe fails.
    shell: bash

jobs:
  list-steps:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        run: |
          names=$(.ci/release --list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  # GitHub ends a job after six hours, so each step of .ci/release has a job of its own.
  release:
    needs: list-steps
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list-steps.outputs.names) }}
    runs-on: ubuntu-latest
    timeout-minutes: 350
    # gate.yml gives the reasons for this container.
    container:
      image: debian:bookworm
      options: --privileged --init --cgroupns=host
      volumes:
        - /dev:/dev
        - /tmp
    steps:
      - name: Install what the actions and the tests expect of a system
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl gcc git libc6-dev maven procps unzip
      - uses: actions/checkout@v7
        with:
          # Some steps build older releases.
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
      - name: Run the step
        # Leaves time for the upload.
        timeout-minutes: 330
        env:
          STEP: ${{ matrix.step }}
        run: |
          mkdir -p target
          .ci/release "$STEP" 2>&1 | tee target/release.log
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: release-${{ matrix.step }}
          path: |
            target/release.log
            target/campaign-release.state
            **/target/*-reports
            **/target/fuzz

  campaign:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Run the simulators with new seeds
        timeout-minutes: 280
        run: |
          mkdir -p target
          .ci/campaign 4h 2>&1 | tee target/campaign.log
      - name: List the failed seeds in the format of .ci/failed-seeds.txt
        if: failure()
        run: sed -nE 's/^FAILED ([^ ]+) (-?[0-9]+):/\1 \2/p' target/campaign.log | sort -u | tee target/failed-seeds.txt
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: failed-seeds
          path: |
            target/failed-seeds.txt
            target/campaign.log
            target/campaign.state

  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 60
    container:
      image: debian:bookworm
      options: --privileged --init --cgroupns=host
      volumes:
        - /dev:/dev
        - /tmp
    env:
      PLINTH_BUILD: "off"
    steps:
      - name: Install what the actions, the build and the tests expect of a system
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates curl e2fsprogs gcc git jq libc6-dev maven procps \
            python3 unzip xfsprogs
      - uses: actions/checkout@v7
      - name: Let root use the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Build the archives and the Debian packages
        run: |
          mvn -B -ntp -Pdist package -Dmaven.test.skip -pl server/dist -am
          server/dist/package
      - name: Three members of the package survive the loss of one
        run: |
          apt-get install -y --no-install-recommends ./server/dist/target/plinth_*_arm64.deb
          cd "$(mktemp -d)"
          trap 'plinth cluster down' EXIT
          plinth cluster up 3 --port 23790
          plinth ctl --endpoints 127.0.0.1:23810 put before here
          kill -9 "$(cat plinth-cluster/m3.pid)"
          plinth ctl --endpoints 127.0.0.1:23790 --command-timeout 30s put after here
          values=$(plinth ctl --endpoints 127.0.0.1:23800 get after c --print-value-only | xargs)
          [ "$values" = "here here" ]
      - name: Test walio and pagestore, without a skipped test
        run: |
          .ci/get-peers.sh .peers --bbolt
          PLINTH_PEERS=$PWD/.peers mvn -B -ntp verify -pl walio,pagestore -Dtest.excluded.tags=none -Dtest.compiler= \
            -Dtest.args=-Dplinth.full=true
          .ci/lib/report.py --strict
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: arm64-test-reports
          path: "**/target/*-reports"
