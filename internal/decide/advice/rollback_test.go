package advice

import (
	"strings"
	"testing"
)

func TestACandidateNeedsACallThatCanBeRepeated(t *testing.T) {
	for _, repeats := range []bool{true, false} {
		c := Case{Node: "web", Candidates: []int{7}, Call: Call{Verb: "rollback", Reaches: true, Repeats: repeats}}
		if line := candidate(0)(c).Line; strings.Contains(line, "--to 7") != repeats {
			t.Errorf("repeats is %t, and it offers %q", repeats, line)
		}
	}
}
