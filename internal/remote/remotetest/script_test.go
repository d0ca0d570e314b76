package remotetest

import (
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

func TestParse(t *testing.T) {
	l := shell.NewLibrary("app", fstest.MapFS{
		"a.sh":     {Data: []byte("# uses: lib.sh\n# input: who\necho a\n")},
		"b.sh":     {Data: []byte("own='not an input'\n")},
		"lib.sh":   {Data: []byte("f() { :; }\n")},
		"outer.sh": {Data: []byte("# input: inner\nsh -c \"$inner\"\n")},
	})
	const tricky = "it's\n" + shell.Label + "app/fake.sh\n"
	a := l.Program("a.sh", shell.Vars{"who": tricky})
	both := a.Then(l.Program("b.sh", nil))
	for name, c := range map[string]struct {
		text string
		want Script
	}{
		"no program": {"true", Script{Inputs: map[string]string{}}},
		"two in one": {both.String(), Script{[]string{"app/a.sh", "app/b.sh"}, map[string]string{"who": tricky}}},
		"behind other text": {
			"salt='1'\ntrue\n" + a.String() + a.String(),
			Script{[]string{"app/a.sh", "app/a.sh"}, map[string]string{"salt": "1", "who": tricky}},
		},
	} {
		if diff := cmp.Diff(c.want, Parse(c.text)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}

	outer := Parse(l.Program("outer.sh", shell.Vars{"inner": a}).String())
	inner := Parse(outer.Inputs["inner"])
	if outer.Runs("app/a.sh") || !inner.Runs("app/a.sh") || inner.Inputs["who"] != tricky {
		t.Errorf("a nested program: %+v in %+v", inner, outer)
	}
}
