# Names and prints the lists of containers and guests that stay on the host until a deployer has recorded which ones were lost.
# The first line of each has the deploy's system, and the one that ran before.
# global: guest_notes - with a deploy's id, the file of its list
# global: guest_note - set by name_guest_note
guest_notes=/nix/var/deploy-ssh-guests-before.

# name_guest_note FILE: finds the lasting copy of a list in /run, which is named after its folder.
name_guest_note() {
    guest_note=${1%/*}
    guest_note=$guest_notes${guest_note##*/}
}

say_guest_notes() {
    local note
    for note in "$guest_notes"*; do
        [ ! -r "$note" ] || ID=${note#"$guest_notes"} awk '{ print "guest-note", (NR == 1 ? "note " ENVIRON["ID"] " " : "") $0 }' "$note"
    done
} 2>/dev/null
