package cli

import (
	"regexp"
	"testing"
)

func TestBuildShowsWhatItBuilt(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = {
		web = node "web" // { profiles.app.package = system "app" { }; };
		bad.toplevel = system "bad" { args = [ "-c" "false" ]; };
	}; }`)
	f.says(t, "build web", 0, `^web  /\S+-web\nweb  /\S+-app\n`)
	f.says(t, "build web --json", 0, `"hostChanged":"no"`, `"built":\["/`)
	code, out, errs, _ := f.run(t, nil, "build --print-out-paths")
	if code != 1 || !regexp.MustCompile(`^/\S+-web\n/\S+-app\n$`).MatchString(out) {
		t.Errorf("exit code %d, standard output %q\n%s", code, out, errs)
	}
	f.says(t, "build -- --print-out-paths", 2, "goes before --")
	f.says(t, "build --print-out-paths --json", 2, "can't be used with --json")
	f.says(t, "apply --print-out-paths", 2, "build command")
}
