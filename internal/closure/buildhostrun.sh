# Runs Nix on a build host.
# uses: probe/store.sh
# input: name - names the run's folder there, which has its gc roots and offers
# global: base folder - the folder of all runs, and that of this one
# hook: attended
set -f
# On a Mac, sudo keeps the user's HOME.
if [ -d /System/Library ] && [ -w ~root ]; then HOME=~root; fi
choose_store build
base=${HOME:?}/.cache/deploy-ssh
folder=$base/build-$name

# answer COMMAND ARG...: runs a command whose answer is large.
answer() {
    local file
    file=$(mktemp "$folder/answer.XXXXXXXX") || exit
    attended "$@" >"$file" && gzip -c <"$file"
}

# work COMMAND ARG...: runs a command whose messages must arrive as they come. It prints them, a NUL, and
# then the command's output.
work() {
    local file status
    file=$(mktemp "$folder/answer.XXXXXXXX") || exit
    # When memory runs out, the kernel should kill an evaluation, and none of the host's services.
    [ "$1 $2" != 'nix eval' ] || { echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null
    # shellcheck disable=SC2069 # see above
    attended "$@" 2>&1 >"$file"
    status=$?
    [ $status != 137 ] || echo "error: $1 was killed by signal 9"
    printf '\000'
    cat "$file"
    return $status
}
