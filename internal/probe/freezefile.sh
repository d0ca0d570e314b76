# Whatever is at the path of a freeze freezes the host, even if nobody can read it.
# global: freeze_file - set by find_freeze

# find_freeze ROOT: sets $freeze_file, and succeeds if it exists. ROOT is empty, or the state folder of a user without root.
find_freeze() {
    local root="$1"
    freeze_file=$root/nix/var/deploy-ssh-freeze
    [ -e "$freeze_file" ] || [ -L "$freeze_file" ]
}
