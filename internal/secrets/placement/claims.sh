# Updates which secrets our map has declared, without changing any of them.
# uses: folder.sh probe/secrets.sh remote/command/turn.sh
# input: secrets_folder secrets secrets_map - see probe/secrets.sh
# input: succeeded - 1 after a good deploy; until then the old system may need the others

[ -e "$secrets_folder" ] || exit 0
enter there && one_at_a_time || exit
for name in *; do
    case $secrets in
    *" $secrets_folder/$name "*) claim "$name" || exit ;;
    *) [ "$succeeded" = 0 ] || is_only_ours "$name" || rm -f "./.maps/$name,$secrets_map" || exit ;;
    esac
done
