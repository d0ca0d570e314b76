# Passes a text to a program.

# exec_with_input TEXT COMMAND...: becomes a command that reads the text, so it needs a subshell. In $(...) that is one process, where a
# pipeline from printf takes three.
exec_with_input() {
    local text="$1"
    shift
    { exec "$@"; } <<END
$text
END
    # Bash keeps a long here-document in a file, and comes here if the disk has no room for that.
    printf '%s\n' "$text" | "$@"
    exit
}
