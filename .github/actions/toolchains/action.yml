name: toolchains
description: Installs Go, and restores the packages that the slow tests download. The runner has Node.js, Java and Chromium.
inputs:
  shard:
    description: The part of the slow tests, such as 2/4. Each part downloads different packages.
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with: {go-version-file: docs/examples/go/go.mod, cache: false}
    - uses: actions/cache@v5
      with:
        path: |
          ~/.npm
          ~/.m2/repository
          ~/go/pkg/mod
          ~/.cache/go-build
        key: packages-${{ runner.os }}-${{ inputs.shard }}-${{ hashFiles('client/javascript/package-lock.json', 'tests/javascript/libraries/package-lock.json', 'docs/examples/go/go.sum', 'docs/examples/java/pom.xml') }}
