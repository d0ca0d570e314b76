# Asks $questions, which are calls of the function question, side by side. Then it prints the answers in their
# order, each as a line "STATUS OUTPUT WORDS" with two numbers of bytes, and that many bytes of its
# standard output and of its standard error. STATUS is late for a question that took too long,
# none for one that didn't begin, masked for a success whose output had a secret, and absent for one that needs a store path which isn't here. No text can pass for the end of an answer, because its length is known.
# uses: remote/command/become.sh remote/command/verified.sh util/standin/timeout.sh util/redact/declared.sh
# input: questions
# input: begin - the text of begin.sh
# input: scratch - the folder below which the answers are kept meanwhile
# input: most words - how many bytes to keep of a command's standard output and standard error
# input: shows - 1 if the answers are for people, who must see none of the host's secrets
# input: node_secrets - the paths of the node's own secrets, separated by spaces
# global: asked - counted by question

# question NEEDS NAMED LIMIT USER PROGRAMS NAME=VALUE... -- COMMAND ARG...: asks in LIMIT seconds at most, as
# USER. PROGRAMS stand in front of the PATH. NEEDS are store paths that must be here, and NAMED those that must be verified if they are.
question() {
    asked=$((asked + 1))
    ask "$folder/$asked" "$@" &
}

# ask FILE NEEDS NAMED LIMIT USER PROGRAMS ...: writes the answer to FILE.output, FILE.words and FILE.status. A
# command that prints too much is killed. What a command leaves behind is ended, too,
# because that may keep its output open.
ask() {
    local file="$1" limit="$4" user="$5" programs="$6" lacking='' path command
    for path in $2; do
        [ -e "$path" ] || lacking="$lacking $path"
    done
    : >"$file.output"
    # shellcheck disable=SC2086 # a list of paths
    [ -z "$3" ] || lacking="$lacking $(unverified $3 2>"$file.words")" || return
    for path in $lacking; do
        echo absent >"$file.end"
        printf '%s' "$path" >"$file.words"
        return
    done
    shift 6
    # The question's user gets only pipes, and so can fill no file.
    {
        {
            {
                become "$limit" "$user" "$programs" /bin/sh -c "$begin" sh "$@" 2>&3 3>&- &
                command=$!
                echo "$command" >"$file.pid"
                wait "$command"
                echo "$?" >"$file.end"
                kill -s KILL -- "-$command" 2>/dev/null
            } | keep_output "$file" "$limit"
        } 3>&1 | timeout "$((limit + 7))" tail -c "$words" >"$file.words"
    } 4>&1 | timeout "$((limit + 7))" dd bs=1 count=8 2>/dev/null >"$file.status" # at once: a daemon can keep the pipes open
}

# keep_output FILE LIMIT: saves the output of ask's command, and kills the command if it passes the limit. Closing the pipe
# would not be enough: a shell loop goes on after its commands die of SIGPIPE.
keep_output() {
    local file="$1" limit="$2" command
    timeout "$((limit + 7))" head -c "$((most + 1))" >"$file.output"
    if [ ! -s "$file.end" ] && [ "$(wc -c <"$file.output")" -gt "$most" ] && read -r command <"$file.pid"; then
        kill -s KILL -- "-$command" 2>/dev/null
    fi
}

# mask_answer FILE: masks both streams of a question. An output without secrets keeps its exact bytes, and then FILE.masked stays.
mask_answer() {
    mask_secrets 0 <"$1.words" >"$1.masked" && mv -f "$1.masked" "$1.words" && mask_each_line <"$1.output" >"$1.masked" || return
    [ "$(tr -d '\000' <"$1.output")" != "$(tr -d '\000' <"$1.masked")" ] || return 0
    mv -f "$1.masked" "$1.output"
}

[ "$shows" = 0 ] || include_placed_secrets "$node_secrets"
[ -w "$scratch" ] || scratch=${TMPDIR:-/tmp} # without root, or on a Mac
folder=$(mktemp -d "$scratch/deploy-ssh-question.$$.XXXXXX") || exit
trap 'rm -rf "$folder"' EXIT
set -f # a store path can have a ?
hide_unverified_system || exit
asked=0
eval "$questions"
wait
trap '' PIPE # where nobody reads the answers, the folder is removed all the same
answered=0
while [ "$answered" -lt "$asked" ]; do
    answered=$((answered + 1))
    file=$folder/$answered status=none end=none
    [ -s "$file.status" ] && read -r status <"$file.status"
    # The question's user can write the status, and must not add lengths or words.
    case $status in '' | *[!0-9]*) status=none ;; esac
    [ -s "$file.end" ] && read -r end <"$file.end"
    case $status,$end in none,124 | none,125 | none,137) status=late ;; *,absent) status=absent ;; esac
    # What a failed question has printed is quoted, and not compared.
    if { [ "$status" != 0 ] || [ "$shows" = 1 ]; } && (set +f && has_secrets); then
        mask_answer "$file" || exit
        if [ "$status" = 0 ] && [ ! -e "$file.masked" ]; then status=masked; fi
    fi
    # shellcheck disable=SC2046 # two numbers
    echo "$status" $(wc -c <"$file.output") $(wc -c <"$file.words")
    cat "$file.output" "$file.words"
done
