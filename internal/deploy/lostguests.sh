# Replaces the record of the containers and guests that a deploy has lost.
# input: record - its line, or nothing to remove it

umask 022 # a status needs no root
file=/nix/var/deploy-ssh-guests
if [ -n "$record" ]; then
    printf '%s\n' "$record" >$file.new && mv -f $file.new $file
else
    rm -f $file $file.new
fi
