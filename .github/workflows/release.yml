# Publishes a release for a tag such as v0.5.0. This file is checked with actionlint, and has never run.
# The image is pushed if the repository has the variable IMAGE, and the secrets REGISTRY_USER and REGISTRY_PASSWORD.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  macos:
    needs: checks
    runs-on: macos-15
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - run: broker/package/macos
      - uses: actions/upload-artifact@v4
        with:
          name: macos
          path: target/package/highwater*

  release:
    needs: [checks, macos]
    permissions:
      contents: write
    runs-on: ubuntu-24.04
    container:
      # The image gets its shells and libraries from Debian.
      image: rust:1.100.1-bookworm
      # For buildah.
      options: --privileged
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Check the tag against the version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Take the notes from the changelog
        run: broker/package/notes "${GITHUB_REF_NAME#v}" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME" > /tmp/notes.md
      - name: Install the tools
        run: |
          git config --global --add safe.directory "$PWD"
          tests/scripts/apt-install buildah busybox-static gh skopeo systemd
      - name: Build and try the packages
        run: |
          broker/package/build --all
          broker/package/try tarball deb
      - uses: actions/download-artifact@v4
        with:
          name: macos
          path: target/package
      - name: Push the image
        if: vars.IMAGE != ''
        env:
          IMAGE: ${{ vars.IMAGE }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          version=${GITHUB_REF_NAME#v}
          printf %s "$REGISTRY_PASSWORD" | skopeo login --username "$REGISTRY_USER" --password-stdin "${IMAGE%%/*}"
          skopeo copy --all "oci-archive:target/package/highwater-$version-image.tar" "docker://$IMAGE:$version"
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --notes-file /tmp/notes.md target/package/highwater*
