# Forgets the steps of $runs, but for the lines of $kept. Another deploy may have begun since, and have steps of its own. The folder can be a
# mount point.
# uses: notes.sh remote/command/turn.sh
# input: runs kept

one_at_a_time || exit
others=$kept
if [ -f "$state/steps" ]; then
    while IFS= read -r other || [ -n "$other" ]; do
        case " $runs " in *" ${other%% *} "*) ;; *) others=$others$other$newline ;; esac
    done <"$state/steps"
fi
if [ -n "$others" ]; then
    printf '%s' "$others" >"$state/steps.new" && replace_notes
    exit
fi
rm -rf "$state/steps" "$state/steps.new" "$state/failed" "$state/old" && sync "${state%/*}"
rmdir "$state" 2>/dev/null || :
