# Names the notes with which a host's units are compared. baseline.sh in package activate describes their lines.
# global: baseline_note - the units before the first activation that has not ended well
# global: accepted_note - the same note after its activation has ended well
# global: reboot_note - takes its place through a reboot, until a deploy has seen how the boot ended
# global: users_note - the services of users at the time of the first note, if the activation may restart any

# shellcheck disable=SC2034 # not every program reads all of them
{
    baseline_note=/run/deploy-ssh/failed-before
    accepted_note=/run/deploy-ssh/accepted
    reboot_note=/nix/var/deploy-ssh-reboot
    users_note=/run/deploy-ssh/users-before
}
