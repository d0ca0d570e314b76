package nodemap

import (
	"encoding/json"
	"testing"
)

func TestTrialMode(t *testing.T) {
	for value, want := range map[string]TrialMode{
		`null`: TrialNever, `false`: TrialNever, `"never"`: TrialNever, `true`: TrialAuto, `"auto"`: TrialAuto, `"required"`: TrialRequired,
		`"always"`: "", `""`: "", `{}`: "",
	} {
		var d Deploy
		err := json.Unmarshal([]byte(`{"trialBoot":`+value+`}`), &d)
		if (err != nil) != (want == "") || (err == nil && d.TrialMode() != want) {
			t.Errorf("trialBoot = %s: got %q and the error %v, want %q", value, d.TrialMode(), err, want)
		}
	}
}
