package probe

import "testing"

func TestWhetherTheServiceOfASocketRuns(t *testing.T) {
	beside := func(service string) string {
		return `printf '%s\n' 'a.socket ActiveState=inactive Triggers=b.service' '` + service + `' | awk "$idle_units" | grep ServiceRuns`
	}
	check(t, "units.sh", example{}, []example{
		{name: "it runs", call: beside("b.service ActiveState=active"), want: "unit a.socket ServiceRuns=yes"},
		{name: "it waits for a restart", call: beside("b.service ActiveState=activating SubState=auto-restart")},
		{name: "it doesn't exist", call: beside("a.service ActiveState=active")},
	})
}
