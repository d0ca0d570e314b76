package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestWeSayWhatBootsOnlyIfWeHaveReadIt(t *testing.T) {
	loader := func(name string) move { return func(w *world) { w.now.Loader = name } }
	situations{
		"a known loader":  {probe, finalize(), shows("boots generation 5"), omits("firmware")},
		"an unknown one":  {loader(""), probe, finalize(), shows("made a boot entry for generation 5"), says("could not verify")},
		"one that is new": {probe, finalize(loader("limine")), is(verdict.Staged), shows("made a boot entry for generation 5"), says("the firmware may keep")},
		"its first entry": {loader(""), probe, finalize(loader("limine")), shows("boots generation 5"), omits("firmware")},
	}.run(t, goal(job.GoalBoot))
}
