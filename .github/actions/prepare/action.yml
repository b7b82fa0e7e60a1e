name: Prepare
description: Gives a hosted Ubuntu runner what the scripts of .ci/ do not install themselves. Run them with sudo afterwards.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v7
      with:
        node-version: 20
    - uses: actions/setup-go@v7
      with:
        go-version-file: provider/go.mod
        cache: false
    - uses: hashicorp/setup-terraform@v4
      with:
        terraform_version: 1.11.4
        # the wrapper hides Terraform's exit status and signals
        terraform_wrapper: false
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - name: Install the clang-format that the sources are formatted with
      shell: bash
      run: |
        sudo apt-get update -q
        sudo apt-get install -q -y --no-install-recommends clang-format-14
        sudo ln -sf /usr/bin/clang-format-14 /usr/local/bin/clang-format
    - name: Open the checkout to root, and to the tests that run as another user
      shell: bash
      run: |
        sudo git config --system --add safe.directory '*'
        sudo chmod o+x "$HOME"
    - name: Make room for images and loop disks
      shell: bash
      run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
