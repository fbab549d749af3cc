# Publishes a release when a tag such as v0.1.0 is pushed: the packages on PyPI, and the container image.
name: release
on:
  push:
    tags: ["v*"]

jobs:
  packages:
    runs-on: ubuntu-latest
    environment: pypi # configured on PyPI as a trusted publisher, so there is no password
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "3.13"}
      - run: tools/test
      - run: tools/test --slow
      - run: tools/release "${GITHUB_REF_NAME#v}"
      - uses: pypa/gh-action-pypi-publish@release/v1

  image:
    needs: packages
    runs-on: ubuntu-latest
    permissions:
      contents: read
      packages: write
    env:
      IMAGE: ghcr.io/${{ github.repository }}
    steps:
      - uses: actions/checkout@v5
      - run: docker build --tag "${IMAGE,,}:${GITHUB_REF_NAME#v}" --tag "${IMAGE,,}:latest" .
      - run: echo "${{ github.token }}" | docker login ghcr.io --username "${{ github.actor }}" --password-stdin
      - run: docker push --all-tags "${IMAGE,,}"
