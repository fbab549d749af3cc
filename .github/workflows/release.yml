# Publishes a release when a tag such as v0.5.0 is pushed: the package on npm, the wheel on PyPI, the container images and the website.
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
        with: {fetch-depth: 0} # the docs and the nodes of the last release come from the history
      - name: The website must not say that the packages are unpublished
        run: if git grep -nE 'not (yet )?on (PyPI|npm)' README.md docs; then exit 1; fi
      - uses: actions/setup-python@v6
        with: {python-version-file: .python-version}
      - uses: ./.github/actions/toolchains
        with: {shard: release}
      - uses: mamba-org/setup-micromamba@v3 # this and Wine: for tools/test-windows
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends wine wine64
      - run: .ci/run --all
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - run: tools/release "${GITHUB_REF_NAME#v}" --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/upload-artifact@v7
        with: {name: dist, path: dist/, if-no-files-found: error, overwrite: true}

  # The jobs that can publish run none of the project's tests or their dependencies.
  # npm is first, because its first version needs a manual step (docs/design/releases.md).
  npm:
    needs: build
    runs-on: ubuntu-latest
    environment: npm # a trusted publisher, so there is no password
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with: {node-version: "26"}
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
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
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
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
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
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

  site:
    needs: pypi
    runs-on: ubuntu-latest
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    permissions:
      contents: read
      pages: write
      id-token: write
    env:
      ARTIFACT: site-${{ github.run_attempt }} # a repeated run needs a new name
    steps:
      - id: newest
        env:
          GH_TOKEN: ${{ github.token }}
        shell: bash # with pipefail, so that a failed request fails the job
        run: |
          tag=$(gh api --paginate "repos/$GITHUB_REPOSITORY/tags" --jq '.[].name' | grep -E '^v[0-9.]+$' | sort -V | tail -1)
          echo "tag=$tag" >> "$GITHUB_OUTPUT"
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist/}
      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
        with: {name: "${{ env.ARTIFACT }}", path: dist/site/}
      - id: deployment
        if: github.ref_name == steps.newest.outputs.tag # a fix for an older version must not replace the website
        uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0
        with: {artifact_name: "${{ env.ARTIFACT }}"}
