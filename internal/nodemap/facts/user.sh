# The account $name. getent ends with 2 if there is none.
# uses: say.sh util/standin/accounts.sh
# optional: name - from the environment

account=$(getent passwd -- "$name")
case $? in
0) ;;
2) say exists no && exit ;;
*) exit 1 ;;
esac
id -Gn -- "$name" >/dev/null || exit
say exists yes
IFS=: read -r found _ uid gid description home shell <<END
$account
END
say name "$found"
say uid "$uid"
say gid "$gid"
say description "$description"
say home "$home"
say shell "$shell"
# A group's name can have a space in it.
for number in $(id -G -- "$name"); do
    group=$(getent group -- "$number") || exit
    say groups "${group%%:*}"
done
