# Runs the linters and the fast tests, tries this commit's Action, and starts the starters on the official images.
# .ci/run also runs the slow tests, on Debian.
name: check
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - run: scripts/check
  images:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - name: Install momlint and the clients
        run: |
          scripts/setup
          scripts/jars/install "$RUNNER_TEMP/jars" kafka-4
          sudo apt-get update && sudo apt-get install -y mosquitto-clients
          GOBIN="$RUNNER_TEMP/bin" go install "github.com/nats-io/natscli/nats@v$(python3 scripts/tested_release.py nats)"
          printf '#!/bin/sh\nexec docker compose "$@"\n' >"$RUNNER_TEMP/bin/docker-compose"
          chmod +x "$RUNNER_TEMP/bin/docker-compose"
      - name: Try the starters
        run: >-
          sudo env "PATH=$RUNNER_TEMP/bin:$PATH" "MOMLINT_TEST_JARS=$RUNNER_TEMP/jars" MOMLINT_TEST_BROKERS=1
          MOMLINT_TEST_DOCKER_HOST=unix:///var/run/docker.sock MOMLINT_TEST_OFFICIAL_IMAGES=1
          .venv/bin/pytest tests/brokers/trials/test_docker.py -m release -k starter
  action:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - uses: ./
        with:
          paths: examples/topologies/retail
