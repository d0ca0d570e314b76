# Finds the containers of Docker and podman and the guests of libvirt by their scopes. README.md in package verdict has the rules.
# uses: jobs.sh steady.sh systems.sh
# optional: settle rollback - see await_guests
# global: guest_facts - set by await_guests
# global: states - cleared after a wait

# docker_settings SYSTEM: prints its unit for Docker, and the daemon's configuration file.
docker_settings() {
    definition "$1" docker.service
    set -- "$(definition "$1" docker.service | sed -n 's/.*--config-file[= ]\([^ ]*\).*/\1/p')" "$1/etc/docker/daemon.json"
    cat "${1:-$2}" 2>/dev/null
}

has_live_restore() { docker_settings "$1" | grep -Eq 'live-restore(": *true|=true| |$)'; }

# stopped_guests SYSTEM BEFORE NOW: prints as facts those that a restart of their engine has stopped, and that are not back. BEFORE is
# a file of note_guests. NOW has the links of the running units, each with the id of its start.
stopped_guests() {
    local data died marks='AutoRemove|HasBeenManuallyStopped'
    # A daemon without live-restore stops what the old one has left running, and marks that as stopped by hand.
    ! has_live_restore "$1" || has_live_restore /run/current-system || marks=AutoRemove
    data=$(docker_settings "$1" | sed -n 's|.*data-root[":= ]*\(/[^" ]*\).*|\1|p')
    [ -d "${data:=/var/lib/docker}/containers" ] || data=
    # The failed containers of compose. They count only if BEFORE lists the containers in this folder, and lacks them.
    died=$(grep -ls '"ExitCode":[1-9].*"Health".*"com.docker.compose.oneoff":"False"' "$data"/containers/*/config.v2.json | sed 's|.*/\(.*\)/.*|\1|')
    DIED=$died DATA=$data MARKS=$marks awk '
        function read(file,    line, text) { while ((getline line < file) > 0) text = text line; close(file); return text }
        function after(text, pattern) { if (!sub(".*" pattern, "", text)) return ""; sub(/[^-A-Za-z0-9_.].*/, "", text); return text }
        # name_of returns "" if the engine does not tell, and sets is_removed if the container was not meant to stay.
        function name_of(scope,    id, text) {
            id = substr(scope, 8, length(scope) - 13); is_removed = 0
            if (scope ~ /^machine/) { gsub(/\\x2d/, "-", scope); sub(/[.]scope$/, "", scope); sub(/^[^0-9]*[0-9]+-/, "", scope); return scope }
            if (scope ~ /^libpod/) { is_removed = podman != "" && !index(podman, id); return after(podman, id "\",\"names\":[[]\"") }
            if (ENVIRON["DATA"] == "") return ""
            text = read(ENVIRON["DATA"] "/containers/" id "/config.v2.json") read(ENVIRON["DATA"] "/containers/" id "/hostconfig.json")
            is_removed = text == "" || text ~ ("\"(" ENVIRON["MARKS"] ")\":true")
            return after(text, "\"Name\":\"/")
        }
        # The task of a swarm comes back with another id in its name.
        function key_of(name) { return match(name, /[.][a-z0-9]+$/) && RLENGTH == 26 ? substr(name, 1, RSTART) : name }
        # runs_compose looks at the text of a unit, and at the script that NixOS has made for it.
        function runs_compose(text) {
            if (match(text, "/nix/store/[^/]*-unit-script-[^/]*/bin/[^/=]*-start")) text = text read(substr(text, RSTART, RLENGTH))
            return text ~ /compose/
        }
        { sub(/^[^ ]*invocation:/, ""); engine = ""; unit = "" }
        !is_old { runs[$1] = $2 }
        # unit is the text of one that has stopped or restarted, if the new system still has it.
        is_old && /[ =]active/ && !($1 in runs && index($0, runs[$1])) { unit = read("/etc/systemd/system/" $1) }
        runs_compose(unit) { has_composed = 1 }
        $1 ~ /^(docker-[0-9a-f]+[.]scope|(docker|containerd)[.]service)$/ { engine = "docker" }
        $1 ~ /^(libpod-[0-9a-f]+[.]scope|podman(-restart)?[.]service)$/ { engine = "podman" }
        $1 ~ /^(machine-(qemu|lxc).*[.]scope|(libvirtd|libvirt-guests|virtqemud)[.]service)$/ { engine = "libvirt" }
        index($0, ENVIRON["DATA"] "/containers/") == 1 { existed = existed $0 }
        engine == "" { next }
        !is_old { if ($1 ~ /scope$/) fresh[$1] = engine; next }
        unit != "" { restarted[engine] }
        $1 ~ /scope$/ { if ($1 in runs) delete fresh[$1]; else gone[$1] = engine }
        END {
            podman = read("/var/lib/containers/storage/overlay-containers/containers.json")
            # Those without a name are back if as many new ones are left over.
            for (scope in fresh) { spare[fresh[scope]]++; back[key_of(name_of(scope))] }
            for (scope in gone) if (name_of(scope) == "" || key_of(name_of(scope)) in back) spare[gone[scope]]--
            if (spare["docker"] < 0 && existed != "") for (n = split(ENVIRON["DIED"], died); n; n--)
                if (!index(existed, died[n])) gone["docker-" died[n] ".scope"] = has_composed ? "compose" : "docker"
            restarted["compose"]
            for (scope in gone) {
                name = name_of(scope); id = substr(scope, 1, 19)
                if (!(gone[scope] in restarted) || (name == "" ? spare[gone[scope]] >= 0 : key_of(name) in back)) continue
                print (is_removed ? "removed-guest" : "lost-guest"), (name == "" ? id : scope ~ /^machine/ ? name : name " (" id ")")
            }
        }' "$3" is_old=1 "$2" | sort
}

# note_guests FILE UNITS: notes the running system, the scopes, Docker's containers, and lines with the name, state and id of units. It starts no process.
note_guests() { resolve /run/current-system && printf '%s\n' "$resolved" /run/systemd/units/invocation:*.scope /var/lib/docker/containers/* "$2" >"$1"; } 2>/dev/null

has_lost_scope() {
    local link
    [ ! -r "$1" ] || while read -r link; do
        case ${link#*:} in *' '*) break ;; docker-* | libpod-* | machine-*) [ -L "$link" ] || return 0 ;; esac
    done <"$1"
    return 1
}

# await_guests FILE [ANNOUNCE]: gives them half a minute to come back, or 10 s in a $rollback or without $settle.
# It calls ANNOUNCE with the seconds of each pause.
await_guests() {
    local old
    for _ in 1 2 3 4 5 6 7 8 9 10; do
        guest_facts=
        has_lost_scope "$1" || break
        read -r old <"$1"
        guest_facts=$(find /run/systemd/units -type l -printf '%f %l\n' | stopped_guests "$old" "$1" -)
        case $guest_facts in *lost-guest*) "${2:-:}" 3 && rest $((${settle:-0} && !${rollback:-0} ? 3000 : 1000)) && states= ;; *) break ;; esac
    done
}
