#!/usr/bin/env bash
# Runs a command with mdbook on the PATH. If the machine has none, this puts one into the user's cache: conda-forge's
# if there is micromamba, and otherwise Debian 13's, because Debian 12 has no such package.
#
# usage: with-mdbook.sh COMMAND...
set -euo pipefail
cache=${XDG_CACHE_HOME:-$HOME/.cache}/deploy-ssh-mdbook
export PATH=$PATH:$cache/bin

from_conda_forge() {
    command -v micromamba >/dev/null &&
        timeout 300 micromamba create --quiet --yes --prefix "$cache" --override-channels --channel conda-forge mdbook=0.5.2
}

debian_mirror() {
    # shellcheck disable=SC2016 # apt expands it
    apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' 2>/dev/null | sed -n 1p
}

trixie() {
    apt-get -q -o APT::Sandbox::User=root -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=/dev/null \
        -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD" -o Dir::State::status=/dev/null -o Acquire::Retries=3 \
        -o Acquire::Languages=none -o Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false "$@"
}

# Unpacks the package together with the newer C library that it needs, and installs nothing on the machine.
from_debian() (
    # A new container has no package lists yet.
    [ -n "$(debian_mirror)" ] || apt-get -q update || true
    if ! mirror=$(debian_mirror) || [ -z "$mirror" ]; then
        echo "This needs mdbook, micromamba or Debian. With Nix, run: nix build .#manual" >&2
        exit 1
    fi
    rm -rf "$cache"
    mkdir -p "$cache/bin" "$cache/lib" "$cache/apt/lists/partial"
    cd "$cache/apt"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >sources.list
    trixie update --error-on=any
    trixie download mdbook libc6 libgcc-s1
    for deb in ./*.deb; do
        dpkg-deb --extract "$deb" .
    done
    cp -L usr/bin/mdbook usr/lib/*-linux-gnu/{libc.so.6,libm.so.6,libgcc_s.so.1} ../lib
    cp -L usr/lib/*-linux-gnu/ld-linux-*.so.? ../lib/ld.so
    cd ..
    rm -r apt
    cat >bin/mdbook <<'END'
#!/bin/sh
echo "This is Debian's mdbook, whose sites have no syntax highlighting or choice of themes. Use another one to publish the manual." >&2
lib=${0%/*}/../lib
exec "$lib/ld.so" --library-path "$lib" "$lib/mdbook" "$@"
END
    chmod +x bin/mdbook
)

if ! mdbook --version >/dev/null 2>&1; then
    rm -rf "$cache"
    from_conda_forge || from_debian
fi
exec "$@"
