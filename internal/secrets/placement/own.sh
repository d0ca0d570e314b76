# Gives late secrets their owners as soon as the activation has made these, which is before it starts services. It runs
# beside the activation for two hours at most.
# uses: owners.sh probe/secrets.sh
# input: secrets_folder

cd "$secrets_folder" || exit
tries=72000 left=1
while [ "$left" = 1 ] && [ -e ./.late ] && [ $((tries -= 1)) -gt 0 ]; do
    left=0
    while read -r name owner group mode; do
        if [ ! -f "./$name" ] || ! has_accounts "$owner" "$group"; then
            left=1
        elif read_permissions "$PWD/$name" && ! has_permissions "$PWD/$name" "$owner" "$group" "$mode"; then
            own "./$name" "$owner" "$group" "$mode"
        fi
    done <./.late
    [ "$left" = 0 ] || sleep 0.1
done
