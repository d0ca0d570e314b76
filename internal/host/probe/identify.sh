# Prints who this host is. It needs no root.
printf 'uid %s\n' "$(id -u)"
printf 'hostname %s\n' "$(uname -n)"
id=
[ ! -r /etc/machine-id ] || IFS= read -r id </etc/machine-id # the file may lack the final newline
[ -z "$id" ] || printf 'machine-id %s\n' "$id"
echo observed yes
