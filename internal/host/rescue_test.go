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

func TestWhatAGuardHasUndone(t *testing.T) {
	h := answering("running /new\nopen-step d1 after /new stop vpn\nopen-step d1 after /new keys\nopen-step d1 after /new migrate\nopen-step d2 after /new conf\n" +
		"rescue run g1 /old\nrescue deploy d1\nrescue undid step stop vpn\nrescue not-undone step keys\nrescue undid step conf\n" +
		"rescue undid profile app\nrescue undid secrets\nrescue restarted vpn.service")
	const told = `in an earlier deploy (run d1), it undid the step "stop vpn"; it could not undo the step "keys"; it undid the step "conf"; ` +
		"it rolled back the profile app; it restored the old secrets; it restarted vpn.service"
	if got := h.RescueNote().Whole(); got != told {
		t.Errorf("expected %q, got %q", told, got)
	}
	if undone := h.UndoneSteps(); len(undone) != 1 || undone[0].Name != "stop vpn" || len(h.UnfinishedSteps()) != 3 {
		t.Errorf("only one step is undone, because a later deploy has taken conf again; got %v", undone)
	}
}

func TestAGuardsIDLeadsToNoOtherFolder(t *testing.T) {
	for id, isValid := range map[string]bool{"20270108T120000-ab12": true, "..": false, "a/b": false, "*": false} {
		if h, err := Parse([]byte("guard " + id + " actions waiting\nobserved yes\n")); (err == nil && len(h.Guards) == 1) != isValid {
			t.Errorf("%s: got %v, %v", id, h.Guards, err)
		}
	}
}
