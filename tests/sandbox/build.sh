#!/usr/bin/env bash
# Builds the flake's check `go` in Nix's real sandbox, without nixpkgs: the sources, the list of programs and the commands
# come from package.nix. The programs come from Debian forky, whose Nix and OpenSSH are nearest to those of nixpkgs, and are
# downloaded into a temporary folder. It needs root, and installs mmdebstrap and Nix if they are missing.
#
# usage: build.sh [FLAGS FOR GO TEST]
set -euo pipefail
cd "$(dirname "$0")/../.."

if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "This needs root and Debian. With nixpkgs, run: nix build -L .#checks.x86_64-linux.go" >&2
    exit 1
fi

install_missing() {
    local package missing=()
    for package; do
        [ "$(dpkg-query --show --showformat '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
    done
    if [ ${#missing[@]} != 0 ]; then
        apt-get -q -o DPkg::Lock::Timeout=300 update
        DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=300 install -y --no-install-recommends "${missing[@]}"
    fi
}

cache=$(go env GOCACHE)
mkdir -p "$cache"
# Beside Go's cache, because hard links don't cross file systems.
work=$(mktemp -d "$cache-sandbox.XXXXXX")
trap 'rm -rf "$work"' EXIT
# Nix gets a store of its own, and none of this machine's settings. A newer Nix would upgrade the machine's store for good.
export NIX_REMOTE="local?root=$work/nix" NIX_CONF_DIR=$work NIX_USER_CONF_FILES='' NIX_CONFIG='build-users-group ='

install_missing nix-bin mmdebstrap
packages=$(nix-instantiate --eval --strict --json --attr debian tests/sandbox | tr -d '"][')
# The machine's own mirror. The archives of updates (NAME-updates, NAME-security) don't hold a whole release.
# shellcheck disable=SC2016 # apt expands these
mirror=$(apt-get indextargets --format '$(REPO_URI) $(CODENAME)' 'Created-By: Packages' |
    awk '$1 ~ /^(https?|file):/ && $2 !~ /-/ && !found++ { print $1 }')
debian=$work/forky
# In a mount namespace, so that none of mmdebstrap's mounts is left when the folder is removed.
unshare --mount mmdebstrap --mode=root --variant=essential --include="busybox,$packages" --dpkgopt=force-unsafe-io \
    --aptopt='Acquire::Check-Valid-Until "false"' forky "$debian" ${mirror:+"$mirror"}

go mod vendor -o "$work/vendor"
# The build reuses what is already compiled. It can add entries to this copy of the cache, but not change any.
mkdir "$work/go-cache"
find "$cache" -mindepth 1 -maxdepth 1 -name '??' -exec cp -al -t "$work/go-cache" {} + 2>/dev/null || true
chmod 777 "$work/go-cache"
find "$work/go-cache" -mindepth 1 -maxdepth 1 -exec chmod 777 {} +

# As on NixOS, the build runs as a build user, to whom root's files seem to belong to nobody.
{ echo 'sandbox1:x:30999:30999::/:/bin/false' && cat /etc/passwd; } >"$work/passwd"
{ echo 'sandbox:x:30999:sandbox1' && cat /etc/group; } >"$work/group"

# nixpkgs' Nix also puts BusyBox's shell at /bin/sh. /debian/bin is not on the PATH, and there is no /usr/bin.
NIX_CONFIG="build-users-group = sandbox
substituters =
sandbox = true
sandbox-fallback = false
sandbox-paths = /bin/sh=/usr/bin/busybox /lib=/usr/lib /lib64=/usr/lib64? /usr/lib /usr/libexec/nix/build-remote=/usr/bin/nix \
/usr/share /etc/groff=$debian/etc/groff /debian/bin=/usr/bin /debian/dpkg=$debian/var/lib/dpkg/info \
/debian/go=$work/go /debian/go-cache=$work/go-cache /debian/vendor=$work/vendor"

# The build user and forky's /usr exist only in this mount namespace. Go gets another path first, as it may be below /usr.
# Nix kills all processes of the build user, so it gets a PID namespace too.
mkdir "$work/go"
# shellcheck disable=SC2016 # the inner shell expands these
unshare --mount --pid --fork --kill-child --mount-proc sh -ec '
    mount --bind "$0/passwd" /etc/passwd
    mount --bind "$0/group" /etc/group
    mount --bind "$1" "$0/go"
    mount --bind "$2/usr" /usr
    PATH=/usr/bin
    nix-build --version
    ssh -V
    nix-build --no-out-link --argstr flags "$3" tests/sandbox' "$work" "$(go env GOROOT)" "$debian" "$*"
