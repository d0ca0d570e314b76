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

func TestWhatARescueHasSeen(t *testing.T) {
	after := func(event string) Rescue { return answering("rescue event " + event).Rescue }
	gateway, emergency := after("the host was cut off: its gateway did not answer"), after("the host was cut off: it went into emergency mode")
	stopped := after("it stopped vpn.service, which was down before the switch")
	rows[bool]{
		"a silent gateway":           {gateway.LostGateway(), true},
		"is no emergency":            {gateway.WasIsolated(), false},
		"emergency mode":             {emergency.WasIsolated(), true},
		"is not the gateway's fault": {emergency.LostGateway(), false},
		"a service that it stopped":  {stopped.HasStopped("vpn.service"), true},
		"one that it has left alone": {stopped.HasStopped("app.service"), false},
	}.check(t)
}
