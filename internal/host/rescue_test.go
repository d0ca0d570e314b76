package host

import "testing"

func TestRescueNote(t *testing.T) {
	const note = "rescue run r1 /old\nrescue event the host was cut off\nrescue rebooted it rebooted\n"
	const told = "in an earlier deploy (run r1), the host was cut off; it rebooted"
	for _, tt := range []struct{ name, answer, want string }{
		{"no rescue", "running /old\n", ""},
		{"back on the old system", "running /old\n" + note, told},
		{"the rescue has failed", "running /new\nrun r1 back ended 1 /old\n" + note, told},
		{"another tool has deployed since", "running /other\n" + note, ""},
		{"a crash has torn the note", "running /old\n" + note + "rescue eve\nrescue \n", told},
	} {
		h, err := Parse([]byte(tt.answer + "observed yes\n"))
		if err != nil || h.RescueNote().Whole() != tt.want {
			t.Errorf("%s: expected %q, got %q (%v)", tt.name, tt.want, h.RescueNote().Whole(), err)
		}
		if h.RescueOf("r2").Rebooted {
			t.Errorf("%s: the reboot counts for another deploy", tt.name)
		}
	}
}
