# Nix and its settings for the host. Its command for them has a new name since 2.20.
# uses: say.sh

version=$(nix-store --version) || exit
# Lix prints more lines after it.
say version "$(printf '%s\n' "$version" | sed -n '1s/.* //p')"
settings() { nix --extra-experimental-features nix-command "$@"; }
shown=$(settings config show 2>/dev/null) || shown=$(settings show-config) || exit
set -f
while read -r key _ values; do
    case $key in
    experimental-features) key=features ;;
    substituters) ;;
    trusted-public-keys) key=trustedKeys ;;
    system)
        say system "$values"
        continue
        ;;
    *) continue ;;
    esac
    for value in $values; do say "$key" "$value"; done
done <<END
$shown
END
