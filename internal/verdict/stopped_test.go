package verdict

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func hostSaying(t *testing.T, facts string) host.Host {
	t.Helper()
	h, err := host.Parse([]byte(facts + "\nobserved yes\n"))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestStoppedByHand(t *testing.T) {
	const ran = " FragmentPath=/etc/systemd/system/a WantedBy=multi-user.target ActiveState=inactive ExecMainStartTimestampMonotonic=1 ActiveExitTimestampMonotonic=5 ExecMainExitTimestampMonotonic="
	h := hostSaying(t, "inactive shop.service"+ran+"6"+
		"\ninactive firewall.service RemainAfterExit=yes"+ran+"2"+
		"\ninactive idle.service"+ran+"4"+
		"\ninactive socket.service TriggeredBy=socket.socket"+ran+"6"+
		"\ninactive skipped.service ConditionResult=no ConditionTimestampMonotonic=9"+ran+"6"+
		"\ninactive queued.service Job=7"+ran+"6"+
		"\ninactive masked.service LoadState=masked"+ran+"6"+
		"\ninactive ignored.service"+ran+"6"+
		"\ninactive vpn.service"+ran+"6\nrescue event it stopped vpn.service, which was down before the switch")
	got := StoppedByHand(h, func(unit string) bool { return unit == "ignored.service" })
	if want := []string{"firewall.service", "shop.service"}; !slices.Equal(got, want) {
		t.Errorf("expected %v, got %v", want, got)
	}
}

func TestLeftDown(t *testing.T) {
	const was = "units-compared yes\nunit-before a.service ActiveState=active InvocationID=1\nunit a.service ActiveState=inactive "
	for _, tt := range []struct {
		name, facts string
		logged      []string
		named       bool
	}{
		{"systemd has unloaded it", "units-compared yes", nil, true},
		{"a timer's job", was + "InvocationID=1 TriggeredBy=a.timer", nil, true},
		{"it has run again", was + "InvocationID=2", nil, false},
		{"it is about to", was + "InvocationID=1 Job=7", nil, false},
		{"it is damage", was + "InvocationID=1 WantedBy=multi-user.target", nil, false},
		{"it has failed", "failed a.service", nil, false},
		{"the switch names it", "units-compared yes", []string{"a.service"}, false},
	} {
		got := LeftDown(hostSaying(t, "told-to-stop a.service\nunit-file a.service FragmentPath=/etc/systemd/system/a.service\n"+tt.facts), Switch{Changes: Changes{Stopped: tt.logged}})
		if (len(got) > 0) != tt.named {
			t.Errorf("%s: got %v", tt.name, got)
		}
	}
}
