package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestASystemThatAnotherToolInstallsAgainIsNotOurDeploy(t *testing.T) {
	generations := []host.Generation{{Number: 1, System: "first"}, {Number: 2, System: "a"}, {Number: 3, System: "b"}, {Number: 4, System: "a"}}
	on := func(number int) host.Snapshot {
		system := generations[number-1].System
		return host.Snapshot{Running: system, Profile: system, Generation: number}
	}
	deploy := func(id string, number int) host.Change {
		return host.Change{Step: host.ChangeSetsDefault, Deploy: id, System: on(number).Profile, Generation: number, Before: on(number - 1)}
	}
	for want, changes := range map[string][]host.Change{
		"":      {deploy("one", 2), deploy("two", 3)},
		"three": {deploy("one", 2), deploy("two", 3), deploy("three", 4)},
	} {
		got, isRecorded := historyOf(generations, changes, on(4), false).Pending(false)
		if got.Deploy != want || got.System != "a" || isRecorded != (want != "") {
			t.Errorf("got %+v, %v; want the deploy %q", got, isRecorded, want)
		}
	}
}
