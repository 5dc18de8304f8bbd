name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - uses: mamba-org/setup-micromamba@v2
      - name: Install the servers that the tests start
        run: sudo apt-get update && sudo apt-get install -y postgresql pgbouncer redis-server prometheus
      - run: .ci/run

  wheel:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: pypa/cibuildwheel@v3.3.0 # configured in pyproject.toml
      - uses: actions/upload-artifact@v4
        with:
          name: wheel
          path: wheelhouse/*.whl
