# Describes services, and the units that systemd would restart with them, for host.Services.

# describe_services is an awk program. It asks systemd once for each level of dependents, and stops at the two targets that every
# service requires. To each unit's properties it adds the settings that systemd doesn't show.
# shellcheck disable=SC2016 # awk's variables
describe_services='
BEGIN {
    is_asked["sysinit.target"] = is_asked["basic.target"] = 1
    dependents = ENVIRON["UNITS"]
    while (1) {
        names = ""
        gsub(/["\047]/, "", dependents)
        gsub(/\\\\/, "\\", dependents)
        for (i = split(dependents, name); i > 0; i--) if (!is_asked[name[i]]++) names = names " \047" name[i] "\047"
        if (names == "") break
        dependents = ""
        command = "exec timeout 60 systemctl show --timestamp=us -p Id,ActiveState,SubState,Restart,Before,After,RequiredBy,BoundBy,ConsistsOf"
        command = command ",WantedBy,TriggeredBy,ReloadResult,ExecReload,StateChangeTimestamp,StateChangeTimestampMonotonic,ActiveEnterTimestampMonotonic --" names
        count++
        while ((command | getline) > 0) {
            if ($0 == "") count++
            else shown[count] = shown[count] "\t" $0
            if (sub(/^Id=/, "")) is_asked[id_of[count] = $0] = 1
            if (sub(/^(RequiredBy|BoundBy|ConsistsOf)=/, "")) dependents = dependents " " $0
        }
        if (close(command)) exit 1
    }
    for (n in id_of) {
        template = id_of[n]
        files = template " " template ".d/overrides.conf"
        if (sub(/@.*[.]/, "@.", template)) files = files " " template " " template ".d/overrides.conf"
        for (i = split(files, file); i > 0; i--) {
            while ((getline < (units file[i])) > 0)
                if (/^(X-(Re.*IfChanged|OnlyManualStart)|RefuseManual|ExecStop|EnvironmentFile|LoadCredential|StandardInput=|Bind.*Paths)/) shown[n] = shown[n] "\t" $0
            close(units file[i])
        }
        print "service", shown[n]
    }
}'

# say_services PATTERNS: prints a line "service PROPERTIES" for each unit, with a tab before each property. Fails if systemd doesn't answer.
say_services() {
    [ -z "$1" ] || TZ=UTC UNITS=$1 awk -v units=/run/current-system/etc/systemd/system/ "$describe_services" </dev/null 2>/dev/null
}
