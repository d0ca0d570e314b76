#!/usr/bin/env bash
# Deploys real nix-darwin and home-manager to this Mac through an sshd of its own on loopback, twice, and rolls both back.
# It changes the machine for good, so it is for a CI runner that is thrown away. It needs Nix, and sudo without a password.
#
# usage: deploy.sh PROGRAM
set -euo pipefail
[ "$(uname -s),${CI:-}" = Darwin,true ] || { echo 'this is for a Mac in CI' >&2; exit 2; }
program=$(realpath "$1") work=$(mktemp -d /private/tmp/mac.XXXXXX)
cp "$(dirname "$0")/flake.nix" "$work"
cd "$work"

mkdir -m 700 keys
for key in host user; do ssh-keygen -q -t ed25519 -N '' -f keys/$key; done
sudo /usr/sbin/sshd -f /dev/null -h "$work/keys/host" -o ListenAddress=127.0.0.1:2222 -o PidFile="$work/keys/pid" \
	-o AuthorizedKeysFile="$work/keys/user.pub" -o StrictModes=no -o UsePAM=yes
trap 'sudo kill "$(cat "$work/keys/pid")"' EXIT

mkdir flake && mv flake.nix flake && cd flake
printf '{"user":"%s","home":"%s","keys":"%s","hostKey":"%s"}' "$USER" "$HOME" "$work/keys" "$(cut -d ' ' -f 1,2 ../keys/host.pub)" >runner.json
has() { [ "$(cat /etc/greeting),$(cat ~/greeting)" = "$1,$1" ]; }
for greeting in one two; do
	printf %s $greeting >greeting
	"$program" plan
	"$program" apply
	has $greeting
done
"$program" status
"$program" apply | grep -E '^mac +unchanged'
"$program" generations
for profile in home system; do "$program" rollback --on mac.$profile; done
has one
