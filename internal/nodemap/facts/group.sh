# The group $name. getent ends with 2 if there is none.
# uses: say.sh util/standin/accounts.sh
# optional: name - from the environment

group=$(getent group -- "$name")
case $? in
0) ;;
2) say exists no && exit ;;
*) exit 1 ;;
esac
say exists yes
IFS=: read -r found _ gid members <<END
$group
END
say name "$found"
say gid "$gid"
set -f
IFS=,
for member in $members; do say members "$member"; done
