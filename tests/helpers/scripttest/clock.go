package scripttest

import (
	"fmt"
	"strconv"
	"strings"
)

// sleep advances the uptime, in hundredths of a second, and runs the events that become due. It overwrites the file in place,
// so that no reader finds it empty. It also ends a script that would wait forever.
const sleep = `hundredths() {
    case $1 in *.*) fraction=${1#*.}00 ;; *) fraction=00 ;; esac
    whole=${1%.*}
    result=$((${whole:-0} * 100 + 1${fraction%"${fraction#??}"} - 100))
}
read -r uptime sleeps </proc/uptime
hundredths "$uptime"
now=$result
hundredths "$1"
now=$((now + result))
printf '%d.%02d %d\n' $((now / 100)) $((now % 100)) $((sleeps + 1)) 1<>/proc/uptime
if [ "$sleeps" -ge 2000 ]; then
    echo "sleep $1, after $sleeps others" >>"$test_dir/unexpected"
    kill -s KILL "$PPID"
fi
for event in "$test_dir"/at-*; do
    [ -e "$event" ] && [ "${event##*-}" -le $((now / 100)) ] || break
    mv "$event" "$test_dir/event" && sh "$test_dir/event"
done
exit 0`

// timeout sets no limit. Waiting for a FIFO takes the whole time, on the host's clock, unless nap finds a file that it awaits.
const timeout = `while :; do
    case $1 in -k | -s) shift 2 ;; -*) shift ;; *) break ;; esac
done
if [ "${5:-}" = nap ]; then
    if [ -e "${7:-}" ] || [ -e "${8:-}" ]; then exit 0; fi
    sleep "$1"
    exit 124
fi
if [ "$2" = cat ] && [ -p "${3:-}" ]; then
    sleep "$1"
    exit 124
fi
shift
exec "$@"`

// SetUptime sets the host's clock, in seconds.
func (h *Host) SetUptime(seconds int) { h.Write("/proc/uptime", fmt.Sprintf("%d.00 0\n", seconds)) }

// Uptime reads the host's clock, in whole seconds.
func (h *Host) Uptime() int {
	whole, _, _ := strings.Cut(h.Read("/proc/uptime"), ".")
	seconds, err := strconv.Atoi(whole)
	h.must(err)
	return seconds
}

// At runs shell text once, at the end of the sleep in which the host reaches an uptime.
func (h *Host) At(uptime int, text string) {
	path := fmt.Sprintf("/.test/at-%09d", uptime)
	h.Write(path, h.Read(path)+text+"\n")
}
