#!/usr/bin/env bash
# Runs a command with OpenTofu in TOFU, and a folder with the providers that the tests need in TOFU_PLUGINS. Both are kept in the
# user's cache. They come from conda-forge if there is micromamba. Otherwise this builds OpenTofu, which then downloads the providers.
#
# usage: with-tofu.sh COMMAND...
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/deploy-ssh-tofu
export TOFU=$cache/bin/tofu TOFU_PLUGINS=$cache/providers
external_version=2.4.0
local_version=2.9.0

# The packages file their providers under Terraform's addresses, and OpenTofu looks under its own.
from_conda_forge() {
    command -v micromamba >/dev/null &&
        timeout 600 micromamba create --quiet --yes --prefix "$cache" --override-channels --channel conda-forge \
            opentofu=1.11.5 "terraform-provider-external=$external_version" "terraform-provider-local=$local_version" &&
        mkdir "$cache/new" &&
        cp -RL "$cache"/plugins/* "$cache/new/registry.opentofu.org"
}

from_source() {
    mkdir -p "$cache"
    "${GO:-go}" build -C "$here" -mod=mod -o "$TOFU" github.com/opentofu/opentofu/cmd/tofu
    cat >"$cache/providers.tf" <<END
terraform {
  required_providers {
    external = { source = "hashicorp/external", version = "$external_version" }
    local    = { source = "hashicorp/local", version = "$local_version" }
  }
}
END
    timeout 600 "$TOFU" -chdir="$cache" providers mirror new
}

if [ ! -d "$TOFU_PLUGINS" ]; then
    rm -rf "$cache"
    from_conda_forge || from_source
    mv "$cache/new" "$TOFU_PLUGINS"
fi
exec "$@"
