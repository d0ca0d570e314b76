# Where the program $name is.
# uses: say.sh
# optional: name - from the environment

if path=$(command -v -- "$name"); then
    say exists yes
    say path "$path"
else
    say exists no
fi
