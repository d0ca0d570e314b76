package collect

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestParse(t *testing.T) {
	for _, tt := range []struct {
		answer, last string
		want         Sizes
		fails        bool
	}{
		{answer: "collected 3 store paths deleted, 1.50 MiB freed\navailable 7\n", last: "collected", want: Sizes{Store: 3 << 19, Available: 7}},
		{answer: "collected 0 store paths deleted,    0.0 KiB freed\n", last: "collected"},
		{answer: "collected 9 store paths deleted, 2.0 GiB freed\n", last: "collected", want: Sizes{Store: 2 << 30}},
		{answer: "collected \n", last: "collected", fails: true},
		{answer: "", last: "store", fails: true},
	} {
		if got, err := parse(tt.answer, tt.last); got != tt.want || (err != nil) != tt.fails {
			t.Errorf("%q: got %+v, %v; want %+v", tt.answer, got, err, tt.want)
		}
	}
}

func TestScripts(t *testing.T) {
	tooltest.CheckScript(t, "collect", script("measure_generations", shell.Vars{"generations": "1 2"}))
}
