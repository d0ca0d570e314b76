# Gives secrets to their owners, who may not exist before the activation.
# global: known_accounts - those that exists has found

# exists DATABASE NAME: whether the host has this user or group. Root and a number always exist.
exists() {
    case ${known_accounts:-} in *" $1:$2 "*) return 0 ;; esac
    case $2 in root) ;; *[!0-9]*) getent "$1" "$2" >/dev/null && known_accounts="${known_accounts:-} $1:$2 " ;; esac
}

# has_accounts OWNER GROUP: whether the host has both.
has_accounts() { exists passwd "$1" && exists group "$2"; }

# own FILE OWNER GROUP MODE
own() { chown "$2:$3" "$1" && chmod "$4" "$1"; }
