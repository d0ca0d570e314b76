# Replaces the record of the containers and guests that a deploy has lost, and then removes the notes that it accounts for.
# uses: probe/guestnotes.sh
# input: record - its line, or nothing to remove it
# input: notes - their ids

umask 022 # a status needs no root
file=/nix/var/deploy-ssh-guests
if [ -n "$record" ]; then
    printf '%s\n' "$record" >$file.new && mv -f $file.new $file
else
    rm -f $file $file.new
fi || exit
for note in "$guest_notes"*; do
    case " $notes " in *" ${note#"$guest_notes"} "*) rm -f "$note" || exit ;; esac
done
