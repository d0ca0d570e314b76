package boot

import "testing"

func TestWhatHappensToAnEarlierTrial(t *testing.T) {
	onFirst := Host{Booted: plain("/s1"), Profile: "/s2"}
	for name, tt := range map[string]struct {
		facts LeftoverInput
		want  Leftovers
	}{
		"there was none":                 {LeftoverInput{Host: onFirst, NextBoot: "/s1", ChangesSystem: true}, LeaveAlone},
		"it is still armed":              {LeftoverInput{Host: onFirst, Exist: true, NextBoot: "/s3", ChangesSystem: true}, Remove},
		"the job only copies":            {LeftoverInput{Host: onFirst, Exist: true, NextBoot: "/s3"}, LeaveAlone},
		"its deploy has started us":      {LeftoverInput{Host: onFirst, Exist: true, NextBoot: "/s3", ChangesSystem: true, IsNested: true}, LeaveAlone},
		"the host is on its last resort": {LeftoverInput{Host: onFirst, Exist: true, NextBoot: "/s1", ChangesSystem: true}, OnLastResort},
		"it is on its first fallback":    {LeftoverInput{Host: Host{Booted: plain("/s2"), Profile: "/s2"}, Exist: true, NextBoot: "/s2", ChangesSystem: true}, Remove},
		"nothing about boots is known":   {LeftoverInput{Host: Host{Profile: "/s2"}, Exist: true, ChangesSystem: true}, Remove},
	} {
		if got := DecideLeftovers(tt.facts); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}
