# Tells the rollback timer in $dir whether the new login that it has asked for has worked. That confirms nothing.
#
# input: dir - the deploy's folder
# input: worked - 1 or 0
if [ "$worked" = 1 ]; then
    rm -f "$dir/cut-off" "$dir/refused"
    ln -sfn yes "$dir/reached"
else
    ln -sfn 'it accepted no new login' "$dir/refused"
fi
