# Runs profile.sh for each of a node's profiles.
#
# uses: remote/command/become.sh
# input: profile_script - the program profile.sh

# ask_profile NAME USER VARIABLES VERB: runs $profile_script as the user. Each line of that gets a prefix, so that no user can
# pass off facts as the host's.
ask_profile() {
    printf 'profile-name %s\n' "$1"
    (become 60 "$2" '' /bin/sh -c 'eval "$1"' sh "$3$profile_script" "$4") 2>&1 </dev/null |
        head -n 5000 | cut -c 1-2000 | sed 's/^/of-profile /'
}
