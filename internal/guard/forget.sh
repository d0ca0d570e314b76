# Removes the record of deploy $id, which the rollback timer has undone, and the note that its activation did not end well.
# Both stay if another activation has begun since.
#
# uses: probe/notes.sh
# input: id
cd /run/deploy-ssh && command exec 9>>lock && flock -n 9 9>&9 && read -r last <activated || exit 0
[ "$last" = "$id" ] && [ -e "./$id/back.result" ] || exit 0
rm -f "$baseline_note" && rm -rf "./${id:?}"
