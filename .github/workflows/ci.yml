name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - uses: mamba-org/setup-micromamba@v2
      - name: Run the quick tier, the linters, the manual and the wheel check
        run: sudo --preserve-env env "PATH=$PATH" .ci/run # some tests mount disks and make network namespaces

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        target: [test-system, soak]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - uses: mamba-org/setup-micromamba@v2
      - name: Install the previous release, for the rolling upgrades
        if: matrix.target == 'test-system'
        run: |
          git worktree add "$RUNNER_TEMP/previous" c044394
          make -C "$RUNNER_TEMP/previous" setup
          echo "SERIATIM_PREVIOUS_PYTHON=$RUNNER_TEMP/previous/.venv/bin/python" >> "$GITHUB_ENV"
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run ${{ matrix.target }}

  wheel:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: pypa/cibuildwheel@v3.3.0 # configured in pyproject.toml
      - uses: actions/upload-artifact@v4
        with:
          name: wheel
          path: wheelhouse/*.whl
