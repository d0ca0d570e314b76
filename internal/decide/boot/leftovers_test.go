package boot

import "testing"

func TestWhatHappensToAnEarlierTrial(t *testing.T) {
	onFirst := Host{Booted: plain("/s1"), Profile: "/s2"}
	for name, tt := range map[string]struct {
		facts LeftoverFacts
		want  Leftovers
	}{
		"there was none":                 {LeftoverFacts{Host: onFirst, NextBoot: "/s1", ChangesSystem: true}, LeaveAlone},
		"it is still armed":              {LeftoverFacts{Host: onFirst, Exist: true, NextBoot: "/s3", ChangesSystem: true}, Remove},
		"the job only copies":            {LeftoverFacts{Host: onFirst, Exist: true, NextBoot: "/s3"}, LeaveAlone},
		"its deploy has started us":      {LeftoverFacts{Host: onFirst, Exist: true, NextBoot: "/s3", ChangesSystem: true, IsNested: true}, LeaveAlone},
		"the host is on its last resort": {LeftoverFacts{Host: onFirst, Exist: true, NextBoot: "/s1", ChangesSystem: true}, OnLastResort},
		"it is on its first fallback":    {LeftoverFacts{Host: Host{Booted: plain("/s2"), Profile: "/s2"}, Exist: true, NextBoot: "/s2", ChangesSystem: true}, Remove},
		"nothing about boots is known":   {LeftoverFacts{Host: Host{Profile: "/s2"}, Exist: true, ChangesSystem: true}, Remove},
	} {
		if got := DecideLeftovers(tt.facts); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}
