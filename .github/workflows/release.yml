# Publishes a release when a tag such as v0.4.0 is pushed: the wheel on PyPI, the package on npm, and the container image.
# This workflow passes actionlint, but it has never run.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "3.13"}
      - uses: actions/setup-node@v5
        with: {node-version: "24"}
      - run: .ci/run
      - run: tools/release "${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v4
        with: {name: dist, path: dist/, if-no-files-found: error}

  # The jobs that can publish run none of the project's tests or their dependencies.
  pypi:
    needs: build
    runs-on: ubuntu-latest
    environment: pypi # a trusted publisher on PyPI, so there is no password
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v5
        with: {name: dist, path: dist/}
      - uses: pypa/gh-action-pypi-publish@release/v1
        with: {packages-dir: dist/python/}

  npm:
    needs: pypi # the npm package starts the server of the same version
    runs-on: ubuntu-latest
    environment: npm # a trusted publisher on npm
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v5
        with: {node-version: "24"}
      - uses: actions/download-artifact@v5
        with: {name: dist, path: dist/}
      - run: npm publish "./dist/npm/trinamo-${GITHUB_REF_NAME#v}.tgz"

  image:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: read
      packages: write
    env:
      IMAGE: ghcr.io/${{ github.repository }}
      TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
      - run: docker build --tag "${IMAGE,,}:${GITHUB_REF_NAME#v}" --tag "${IMAGE,,}:latest" .
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
      - run: docker push --all-tags "${IMAGE,,}"
