# Prints who this host is. It needs no root.
printf 'uid %s\n' "$(id -u)"
id=$(uname -sn)
printf 'hostname %s\n' "${id#* }"
[ "${id%% *}" != Darwin ] || echo darwin yes
id=
[ ! -r /etc/machine-id ] || IFS= read -r id </etc/machine-id # the file may lack the final newline
[ -z "$id" ] || printf 'machine-id %s\n' "$id"
id=
[ ! -r /proc/sys/kernel/random/boot_id ] || read -r id </proc/sys/kernel/random/boot_id
[ -z "$id" ] || printf 'boot-id %s\n' "$id"
(cd -P /run/booted-system 2>/dev/null && printf 'booted %s\n' "$PWD")
echo observed yes
