# Reads or activates one profile, as its user. It needs only a POSIX shell and Nix. Its arguments are its own text and a verb.
# All profiles of a node share that text, so its inputs are optional: ask_profile puts those of each call in front of it.
#
# uses: bring.sh link.sh read.sh run.sh
# optional: kind number change stamp - see run.sh
# optional: wanted record - the package and the kind of record to which the verb match adds $stamp; see job.RecordUpdate
# global: script - this program, which starts itself for the verbs supervise and bring
script=$1
shift

case $1 in
read) survey ;;
prepare)
    # With this call Nix makes the folder by which home-manager chooses the link, as it does in an activation.
    [ "$kind" != home-manager ] || nix-env -q >/dev/null 2>&1
    survey
    ;;
begin) locate && begin && follow ;;
undo) # for the guard, which can't know the run's number in advance; see guarded.sh
    survey >/dev/null && number=$(($(numbers "$state/" .run | tail -n 1) + 1)) || exit
    script="number=$number; $script"
    begin && say begun yes
    ;;
follow) locate && follow ;;
accept) locate && rm -f "$state/$number.open" && say read yes ;;
keep) locate && present && printf '%s\n' "kept $generation $change" >>"$state/history" && say read yes ;;
match)
    locate && notes_of "$wanted"
    [ "$record" = deployed ] || stamp_file=$back_file
    [ ! -s "$stamp_file" ] || { set -- "$(cat "$stamp_file")" && printf '%s\t%s\n' "$1" "$stamp" >"$stamp_file"; }
    ;;
supervise) locate && supervise ;;
bring) special=$4 && locate && bring "$2" "$3" ;;
esac
