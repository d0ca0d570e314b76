package nodemap

import "testing"

func TestTextHidesTheArgumentsOfACommand(t *testing.T) {
	text := Text{{Text: "token "}, {Secret: &Source{Command: []string{"echo", "hunter2"}}}}
	if got, want := text.String(), "token <the command echo …>"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
