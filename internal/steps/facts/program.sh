# Where the program $name is.
if path=$(command -v -- "$name"); then
    say exists yes
    say path "$path"
else
    say exists no
fi
