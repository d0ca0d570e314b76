package files

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParameterChanges(t *testing.T) {
	var got []string
	after := `console=ttyS0 console=tty0 quiet mitigations=off systemd.setenv=TOKEN=hunter netroot=iscsi:u:hunter@h psk=1234 x.y="a hunter"`
	for _, item := range parameterChanges("console=tty0 console=ttyS0", after) {
		got = append(got, fmt.Sprint(item.Name, " ", item.State))
	}
	want := []string{"quiet added", "mitigations=off added", "systemd.setenv=… added", "netroot=… added", "psk=… added", "x.y=… added", "their order changed"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestParametersHideNoOtherChangeOfTheBootSpec(t *testing.T) {
	spec := func(parameter, label string) string {
		return fmt.Sprintf(`{"org.nixos.bootspec.v1":{"kernelParams":[%q],"label":%q}}`, parameter, label)
	}
	if !onlyParametersDiffer(spec("a", "x"), spec("b", "x")) || onlyParametersDiffer(spec("a", "x"), spec("b", "y")) {
		t.Error("the parameters must be ignored, and nothing else")
	}
}

func TestManyUsersOfALargeFolder(t *testing.T) {
	folder := &pair{kind: Referred}
	c := &comparison{}
	for range 1000 {
		folder.next = append(folder.next, &pair{kind: Referred, change: &Change{}})
	}
	for i := range 500 {
		c.pairs = append(c.pairs, &pair{kind: Etc, name: fmt.Sprint(i), next: []*pair{folder}})
	}
	if users := c.users()[folder.next[0]]; len(users) != 10 {
		t.Errorf("%d users", len(users))
	}
}
