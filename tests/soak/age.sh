#!/bin/sh
# A host keeps a result that nobody has read for an hour, and the GC roots of earlier deploys for up to a week. This
# makes them look older, so that the next deploy must remove them.
for file in /run/deploy-ssh/*/*.result; do
	[ ! -e "$file" ] || sed -i 's/^ended-at .*/ended-at -3600/' "$file"
done
for link in /run/deploy-ssh/*/*.claim; do
	[ ! -L "$link" ] || ln -sfn -- -3600 "$link"
done
touch -c -h -d '9 days ago' /nix/var/nix/gcroots/deploy-ssh-copy/* /nix/var/nix/gcroots/deploy-ssh-steps/*
