# Makes a toplevel of tests/toplevels that has a secret for its initrd.
# shellcheck source=/dev/null
. "$makeStandIn"
echo "cat $secrets >>\"\$1\"" >>"$out/append-initrd-secrets"
