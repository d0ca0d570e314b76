# Makes a toplevel of tests/toplevels that has a secret for its initrd, and whose boot menu doesn't wait.
# shellcheck source=/dev/null
. "$makeStandIn"
echo "cat $secrets >>\"\$1\"" >>"$out/append-initrd-secrets"
sed -i '1a export LOADER_TIMEOUT=0' "$out/bin/switch-to-configuration"
