# Removes the record of what a guard has undone, unless another guard has written its own since.
#
# input: id - the guard
! grep -qs "^run $id " /nix/var/deploy-ssh-rescue || rm -f /nix/var/deploy-ssh-rescue
