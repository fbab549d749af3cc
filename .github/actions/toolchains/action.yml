name: toolchains
description: Installs Go, Node.js and Java, and restores the packages that the slow tests download. The runner has Maven and Chromium.
inputs:
  shard:
    description: The part of the slow tests, such as 2/4. Each part downloads different packages.
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with: {go-version-file: docs/examples/go/go.mod, cache: false}
    - uses: actions/setup-node@v5
      with: {node-version: "26"}
    - uses: actions/setup-java@v5
      with: {distribution: temurin, java-version: "25"}
    - uses: actions/cache@v5
      with:
        path: |
          ~/.npm
          ~/.m2/repository
          ~/go/pkg/mod
          ~/.cache/go-build
        key: packages-${{ runner.os }}-${{ inputs.shard }}-${{ hashFiles('client/javascript/package-lock.json', 'tests/javascript/libraries/package-lock.json', 'docs/examples/go/go.sum', 'docs/examples/java/pom.xml') }}
