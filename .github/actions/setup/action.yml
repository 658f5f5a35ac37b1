name: Set up
description: Installs Go, and what .ci/run needs to install everything else.
inputs:
  cache:
    description: Names the build cache. Jobs that compile with different flags need different names.
    required: true
  go:
    description: The version of Go, of which the newest patch is installed.
    default: "1.27" # the oldest that the README promises
  servers:
    description: Whether the job needs Python, Java, Node.js and micromamba.
    default: "false"
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: ${{ inputs.go }}
        check-latest: true
        cache: false # its key is the same for all jobs, so only the first job would be cached
    - uses: actions/cache@v5
      with:
        path: |
          ~/.cache/go-build
          ~/Library/Caches/go-build
          ~/AppData/Local/go-build
          ~/go/pkg/mod
        key: go-${{ inputs.cache }}-${{ hashFiles('**/go.mod') }}
        restore-keys: go-${{ inputs.cache }}-
    - if: inputs.servers == 'true'
      uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - if: inputs.servers == 'true'
      uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "25"
    - if: inputs.servers == 'true'
      uses: actions/setup-node@v5
      with:
        node-version: "26"
    - if: inputs.servers == 'true'
      uses: mamba-org/setup-micromamba@v3
