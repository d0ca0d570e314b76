package scripttest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Units describes systemd's units by name. A value has the properties that differ from those of a service which has run
// since the boot, each as KEY=VALUE. A comma in a value stands for a space.
type Units map[string]string

// These values of [Units] describe units that don't run. More properties can follow.
const (
	Inactive = "ActiveState=inactive SubState=dead "
	Failed   = "ActiveState=failed SubState=failed Result=exit-code "
)

const usualProperties = `LoadState=loaded ActiveState=active SubState=running Type=simple Result=success NRestarts=0 RemainAfterExit=no
	InvocationID=first ConditionResult=yes ConditionTimestampMonotonic=1 AssertResult=yes AssertTimestampMonotonic=1
	ExecMainExitTimestampMonotonic=0 ActiveExitTimestampMonotonic=0`

// systemctl answers from a file for each unit. Like the real one, it prints only the properties that it is asked for, in its own order.
const systemctl = `cd "$test_dir/units" || exit
asked=, bare='' states=''
verb='' option=''
for word; do
    shift
    case $option$word in
    -P | -p) option=$word && continue ;;
    -P*) asked=$asked$word, bare=yes ;;
    -p* | --property=*) asked=$asked${word#--property=}, ;;
    --state=*) states=,${word#*=}, ;;
    -- | -q | --all | --plain | --full | --no-legend | --no-pager | --no-block | --wait | --timestamp=us | --type=service,target) ;;
    -*) unexpected ;;
    *) if [ -z "$verb" ]; then verb=$word; else set -- "$@" "$word"; fi ;;
    esac
    option=''
done
read_state() {
    while IFS='=' read -r key value; do
        case $key in LoadState) load=$value ;; ActiveState) active=$value ;; SubState) sub=$value ;; esac
    done <"$1"
}
case $verb in
show)
    for unit; do
        [ -f "$unit" ] || unit=../not-found
        while IFS='=' read -r key value; do
            case $bare$asked in yes*",$key,"*) echo "$value" ;; *",$key,"*) echo "$key=$value" ;; esac
        done <"$unit"
        shift
        [ $# = 0 ] || echo
    done
    ;;
list-units)
    for unit in *; do
        [ -f "$unit" ] && read_state "$unit" || continue
        case $states in '' | *",$active,"* | *",$sub,"*) echo "$unit $load $active $sub Description" ;; esac
    done
    ;;
is-active)
    for unit; do
        [ -f "$unit" ] && read_state "$unit" && [ "$active" = active ] && exit
    done
    exit 3
    ;;
list-jobs) [ ! -e ../jobs ] || cat ../jobs ;;
start | restart) for unit; do cp "../started/$unit" . || unexpected; done ;;
reset-failed | is-system-running) ;;
*) unexpected ;;
esac`

// SetUnits adds units, and makes a stand-in for systemctl that lists and shows them.
func (h *Host) SetUnits(units Units) {
	h.StandIn("systemctl", systemctl)
	h.Write("/.test/not-found", "LoadState=not-found\nActiveState=inactive\nSubState=dead\n")
	h.writeUnits("/.test/units", units)
}

// SetUnitsAt changes units when the host reaches an uptime.
func (h *Host) SetUnitsAt(uptime int, units Units) {
	folder := fmt.Sprint("/.test/units-", uptime)
	h.writeUnits(folder, units)
	h.At(uptime, fmt.Sprintf("cp /run/..%s/* /run/../.test/units", folder))
}

// SetUnitsOnStart says what units become when a script starts or restarts them. Starting any other unit fails the test.
func (h *Host) SetUnitsOnStart(units Units) { h.writeUnits("/.test/started", units) }

// SetJobs gives systemd jobs, each as "ID UNIT TYPE STATE".
func (h *Host) SetJobs(jobs ...string) { h.Write("/.test/jobs", strings.Join(jobs, "\n")+"\n") }

func (h *Host) writeUnits(folder string, units Units) {
	h.Mkdir(folder)
	for name, changes := range units {
		properties := map[string]string{"Id": name}
		for property := range strings.FieldsSeq(usualProperties + " " + changes) {
			key, value, _ := strings.Cut(property, "=")
			properties[key] = strings.ReplaceAll(value, ",", " ")
		}
		var text strings.Builder
		for _, key := range slices.Sorted(maps.Keys(properties)) {
			fmt.Fprintf(&text, "%s=%s\n", key, properties[key])
		}
		h.Write(folder+"/"+name, text.String())
	}
}
