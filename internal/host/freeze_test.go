package host

import (
	"strings"
	"testing"
	"time"
)

func TestReadingAFreeze(t *testing.T) {
	record := func(reason string) string {
		return Freeze{By: Deployer{User: "ann", Machine: "laptop"}, Time: time.Date(2027, 1, 2, 3, 4, 0, 0, time.UTC), Reason: reason}.Line()
	}
	const byAnn, unreadable = "frozen by ann@laptop on 2027-01-02 03:04 UTC", "frozen, but the record of who froze it and why can't be read"
	for _, tt := range []struct{ name, record, want string }{
		{"a reason", record("orders get lost"), byAnn + ": orders get lost"},
		{"no reason", record(""), byAnn},
		{"words of shells and pages", record(`it's "$(reboot)" <b>größer</b>`), byAnn + `: it's "$(reboot)" <b>größer</b>`},
		{"lines and escapes", record("a\nweb: switched\x1b[2J\u202e"), byAnn + `: a\nweb: switched\x1b[2J\u202e`},
		{"the host's comes before the user's", record("host") + "\nfreeze " + record("user"), byAnn + ": host"},
		{"a forged name", strings.Replace(record(""), "ann", `a\n$(b)`, 1), "frozen by a __b_@laptop on 2027-01-02 03:04 UTC"},
		{"empty", "", unreadable},
		{"torn", record("orders")[:30], unreadable},
		{"other JSON", "null", unreadable},
		{"a time that can't be written", strings.Replace(record(""), "00Z", "00+24:00", 1), unreadable},
	} {
		h, err := Parse([]byte("freeze " + tt.record + "\nobserved yes\n"))
		if err != nil || h.Freeze == nil || h.Freeze.String() != tt.want {
			t.Errorf("%s: expected %q, got %v and the error %v", tt.name, tt.want, h.Freeze, err)
		}
	}
}
