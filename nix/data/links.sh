# Makes the links of a copy lead into the copy itself.
# input: work - see copies.sh

# relink_copy FOLDER...: makes each link relative that leads into the old folder, by any of these names for it. Only root can enter the
# work folder, so nobody can put a link in the place of one of its folders meanwhile.
relink_copy() {
    local folder
    for folder; do
        # A relative link can get there only by leaving the folder, and entering it again by its name.
        find "$work/data" -type l \( -lname "$(literally "$folder")*" -o -lname "*../*$(literally "${folder##*/}")*" \) -exec sh -ec '
            copy=$1 old=$2
            shift 2
            for link; do
                text=$(readlink "$link")
                parent=$old${link#"$copy"}
                parent=${parent%/*}
                case $text in /*) leads_to=$text ;; *) leads_to=$parent/$text ;; esac
                case $(realpath -ms "$leads_to")/ in "$old"/*) ;; *) continue ;; esac
                attributes=$(stat -c "%u:%g @%.9Y" "$link")
                ln -sfT -- "$(realpath -ms --relative-to="$parent" "$leads_to")" "$link"
                chown -h "${attributes% *}" "$link"
                touch -h -d "${attributes#* }" "$link"
            done' sh "$work/data" "$folder" {} +
    done
}
