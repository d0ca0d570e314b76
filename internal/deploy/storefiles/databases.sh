# Functions that look for the files of databases.
# uses: say.sh

# say_sqlite PATH: names the SQLite files in the first levels of a folder, and then says that it has looked at all of those.
# A file that ends in .db may also be another kind of database, so its header decides.
say_sqlite() {
    local files file
    if ! is_missing "$1"; then
        files=$(LC_ALL=C timeout -s KILL 20 find -H "$1" -maxdepth 3 -type f -size +0 \( -name '*.db' -o -name '*.db3' -o -name '*.sqlite*' \) ! -name '*-shm' ! -name '*-wal' 2>/dev/null) ||
            [ -n "$files" ] || return 0
        lines "$files" | awk -F/ '{ print NF, $0 }' | sort -n | cut -d' ' -f2- | sed 50q | while IFS= read -r file; do
            case $file in
            *.db) [ "$(timeout -s KILL 3 head -c 15 -- "$file" 2>/dev/null | tr -d '\0')" = 'SQLite format 3' ] || continue ;;
            esac
            say_of sqlite "$1" "$file"
        done
    fi
    say_of sqlite "$1" ''
}

# say_clusters FOLDER: names the clusters of PostgreSQL that are directly in it.
say_clusters() {
    LC_ALL=C timeout -s KILL 20 find -H "$1" -mindepth 2 -maxdepth 2 -name PG_VERSION -printf '%h\n' 2>/dev/null | sort | each_of cluster "$1"
}
