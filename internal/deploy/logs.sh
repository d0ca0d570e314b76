# Runs journalctl with its arguments, for the lines since the running system's deploy began. The times are the host's own.
since=$(stat -c %Y /run/current-system) || exit
# A boot makes that link again. Other tools set the profile just before they activate.
if [ "$(readlink -f /nix/var/nix/profiles/system)" = "$(readlink -f /run/current-system)" ]; then
    set_at=$(stat -c %Y /nix/var/nix/profiles/system)
    [ "$set_at" -ge "$since" ] || since=$set_at
fi
# Our own activation makes the link only after it has stopped units and run its scripts.
linked=$since
for run in /run/deploy-ssh/*/test.sh; do
    began=$(stat -c %Y "$run" 2>/dev/null) || continue
    ended=$(stat -c %Y "${run%.sh}.result" 2>/dev/null) || ended=$linked
    if [ "$began" -lt "$since" ] && [ "$ended" -ge "$linked" ]; then since=$began; fi
done
exec journalctl --since="@$since" "$@"
