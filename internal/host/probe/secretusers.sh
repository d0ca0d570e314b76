# Finds the services that name the paths of secrets.
# uses: say.sh oldsecrets.sh

# secret_users FOLDER FILES: prints "required|optional FILE SERVICE" for each service in a folder of units that names a secret, in its
# unit file, a drop-in or a script that NixOS has made for it. Secrets are the FILES, and all in our folder.
# A path that continues with a variable is unknown, and left out.
secret_users() {
    local folder="$1" files="$2" file
    set --
    for file in "$folder"/*.service "$folder"/*.service.d/*.conf; do
        [ ! -f "$file" ] || set -- "$@" "$file"
    done
    [ $# = 0 ] || FILES=$files awk -v ours=/run/deploy-ssh-secrets '
        function secret_at(text,    i, found) {
            if (match(text, "^" ours "/[A-Za-z0-9_][A-Za-z0-9_.@+-]*")) found = substr(text, 1, RLENGTH)
            for (i in files) if (index(text, files[i]) == 1 && length(files[i]) > length(found)) found = files[i]
            return substr(text, length(found) + 1) ~ /^[A-Za-z0-9_.@+%$*{-]/ ? "" : found
        }
        function note(use, before, rest,    credential) {
            named[use] = 1
            if (before ~ /(if|elif) +(! +)?(\[+|test) +(! +)?-[efrs] +.?$/) tested[use] = 1
            if (rest ~ /^[^ ]* +\]+ +&&/ || rest ~ /[|][|] +(true|:|exit 0)/) tested[use] = 1
            if (before ~ /^LoadCredential(Encrypted)?=/) {
                split(before, credential, /[=:]/)
                loaded_as[use] = unit " " credential[2]
            } else if (before !~ /[= ][-!|]+$/ && before !~ /^(Exec[A-Za-z]*=-|ExecCondition=)/) {
                required[use] = 1
            }
        }
        function scan(line,    before, at, file) {
            if (line ~ /^[ \t]*([#;]|Description=|Documentation=|X-)/) return
            while ((at = index(line, "/")) > 0) {
                before = before substr(line, 1, at - 1)
                file = secret_at(substr(line, at))
                if (file != "" && before !~ /[A-Za-z0-9]$/) note(file " " unit, before, substr(line, at))
                before = before "/"
                line = substr(line, at + 1)
            }
        }
        BEGIN { split(ENVIRON["FILES"], files, " ") }
        FNR == 1 {
            unit = FILENAME
            sub("[.]d/[^/]*$", "", unit)
            sub(".*/", "", unit)
        }
        { scan($0) }
        /^SetCredential(Encrypted)?=/ {
            split($0, words, /[=:]/)
            has_default[unit " " words[2]] = 1
        }
        /^ExecStart(Pre|Post)?=[^-]/ && match($0, "/[^ ]*-unit-script-[^ ]*") {
            script = substr($0, RSTART, RLENGTH)
            while ((getline text <script) > 0) scan(text)
            close(script)
        }
        END {
            for (use in named) {
                is_loaded = (use in loaded_as) && !(loaded_as[use] in has_default)
                print (is_loaded || ((use in required) && !(use in tested)) ? "required" : "optional"), use
            }
        }' "$@" | sort
}

# say_secret_uses TOPLEVEL FILES: prints which of the FILES the host would lack after a rollback to a system, and the secrets that
# its services require; see host.SecretUse.
say_secret_uses() {
    local kind file unit state
    [ ! -e /run/deploy-ssh-secrets/.old/refill ] || say unfinished-refill yes
    for file in $2; do
        has_secret_for "$1" "$file" || say missing-secret "$file"
    done
    secret_users "$1/etc/systemd/system" "$2" | while read -r kind file unit; do
        [ "$kind" = required ] || continue
        if has_secret_for "$1" "$file"; then
            state=present
        elif is_down_without "$file" "$unit"; then
            state=awaited
        else
            state=missing
        fi
        would_start "$1/etc/systemd/system" "$unit" '' || unit="$unit idle"
        say secret-use "$state $file $unit"
    done
}

# would_start FOLDER UNIT SEEN: whether an activation of the units in a folder would start or restart this one: it is active, or
# such a unit wants it. A template stands for its instances. SEEN are the units that it pulls in, which ends a cycle.
would_start() {
    local name="$2" actives file other
    case " $3 " in *" $2 "*) return 1 ;; esac
    case $2 in
    multi-user.target | default.target) return 0 ;;
    *@.*) name="${2%@*}@*.${2##*.}" ;;
    esac
    [ ! -L "$1/multi-user.target.wants/$2" ] || return 0
    actives=$(timeout 30 systemctl -P ActiveState show -- "$name" 2>/dev/null) || return 0
    ! printf '%s\n' "$actives" | grep -qvxE 'inactive|failed|' || return 0
    for file in $(pullers_of "$1" "$name"); do
        other=${file#"$1/"}
        case $other in */*) other=${other%.*/*} ;; esac
        ! would_start "$1" "$other" "$3 $2" || return 0
    done
    return 1
}

# pullers_of FOLDER PATTERN: prints the links, unit files and drop-ins by which other units pull in those that match a pattern.
pullers_of() {
    local expression
    find "$1/" -mindepth 2 -maxdepth 2 -name "$(printf '%s' "$2" | tr '\134' '?')"
    expression=$(printf '%s' "$2" | sed 's/[\\.]/[&]/g; s/[*]/[^ ]*/')
    grep -lsE "^(Wants|Requires|BindsTo|Upholds)=(.* )?$expression( |\$)" "$1"/* "$1"/*.d/*.conf
}

# has_secret_for TOPLEVEL FILE: whether the host has a secret, or has kept it for that system.
has_secret_for() {
    local kept=/run/deploy-ssh-secrets/.old/text
    [ ! -e "$2" ] || return 0
    old_secrets && [ "$old_secrets" = "$1" ] || return 1
    [ -e "$kept/${2#/run/deploy-ssh-secrets/}" ] || [ -e "$kept/.outside$2" ]
}

# is_down_without FILE SERVICE: whether the running system's service requires the secret too, and doesn't run.
is_down_without() {
    secret_users /run/current-system/etc/systemd/system "$1" | grep -qxF "required $1 $2" &&
        [ "$(timeout 30 systemctl -P ActiveState show -- "$2" 2>/dev/null)" != active ]
}
