# Publishes a release when a tag such as v0.5.0 is pushed: the package on npm, the wheel on PyPI, and the container images.
# All are built and checked before the first upload. A repeated run skips what is published.
# This workflow passes actionlint, but it has never run.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
concurrency: release

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0} # the tests of the last release come from the history
      - uses: actions/setup-python@v6
        with: {python-version: "3.13"}
      - uses: actions/setup-node@v5
        with: {node-version: "24"}
      - run: .ci/run --all
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - run: tools/release "${GITHUB_REF_NAME#v}" --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/upload-artifact@v4
        with: {name: dist, path: dist/, if-no-files-found: error, overwrite: true}

  # The jobs that can publish run none of the project's tests or their dependencies.
  # npm is first, because its first version needs a manual step (CONTRIBUTING.md).
  npm:
    needs: build
    runs-on: ubuntu-latest
    environment: npm # a trusted publisher, so there is no password
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v5
        with: {node-version: "24"}
      - uses: actions/download-artifact@v5
        with: {name: dist, path: dist/}
      - run: |
          version=${GITHUB_REF_NAME#v}
          if [ "$(npm view "trinamo@$version" repository.url)" != "git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git" ]; then
            npm publish "./dist/npm/trinamo-$version.tgz"
          fi

  pypi:
    needs: npm
    runs-on: ubuntu-latest
    environment: pypi # a trusted publisher
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v5
        with: {name: dist, path: dist/}
      - uses: pypa/gh-action-pypi-publish@release/v1
        with: {packages-dir: dist/python/, skip-existing: true}

  image:
    needs: pypi
    runs-on: ubuntu-latest
    permissions:
      contents: read
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@v5
        with: {name: dist, path: dist/}
      - run: skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
      - run: |
          image="docker://ghcr.io/${GITHUB_REPOSITORY,,}"
          newest=$(gh api --paginate "repos/$GITHUB_REPOSITORY/tags" --jq '.[].name' | grep -E '^v[0-9.]+$' | sort -V | tail -1)
          publish() { # the target, its tag, and a tag that only the newest release moves
            skopeo inspect --raw "$image:$2" > /dev/null || skopeo copy --all "oci-archive:dist/image/$1.tar" "$image:$2"
            if [ "$GITHUB_REF_NAME" = "$newest" ]; then skopeo copy --all "$image:$2" "$image:$3"; fi
          }
          publish trinamo "${GITHUB_REF_NAME#v}" latest
          publish dynamodb-local "${GITHUB_REF_NAME#v}-dynamodb-local" dynamodb-local
