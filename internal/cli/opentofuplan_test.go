package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestNoPlanFromACachedCommit(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	d := newDesk(t)
	f := newFleetOnPaper(t, fmt.Sprintf(`{ nodes = { recipients = [ "%s" ]; nodes.web = node "web"; }; }`, d.recipients[0]))
	served := t.TempDir()
	publish := exec.CommandContext(t.Context(), "sh", "-ec", `git init -qb main; git add .
		git -c user.name=test -c user.email=test@example.org commit -qm first
		git clone -q --bare . "$0/f.git"; git -C "$0/f.git" update-server-info`, served)
	publish.Dir = f.dir
	if out, err := publish.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	server := httptest.NewServer(http.FileServer(http.Dir(served)))
	defer server.Close()
	branch := "git+" + server.URL + "/f.git?ref=main#nodes"
	want := f.fingerprint(t, branch)["whole"]

	server.Close()
	code, _, errs, _ := f.run(t, nil, "apply --fingerprint=print --on=web "+branch)
	pin := regexp.MustCompile(`'(.*rev=.*#nodes)'`).FindStringSubmatch(errs)
	if code == 0 || pin == nil {
		t.Fatalf("expected a failure that offers a pin, got exit code %d\n%s", code, errs)
	}
	for _, args := range []string{pin[1], branch + " --offline"} {
		if got := f.fingerprint(t, args)["whole"]; got != want {
			t.Errorf("%s plans %s, and not the cached commit's %s", args, got, want)
		}
	}
	f.says(t, "list "+branch, 0, "web")
	for _, verb := range []string{"apply", "status"} {
		f.says(t, verb+" "+branch, 2, "could not fetch the flake", "--offline")
	}

	f.env = append(f.env, "EDITOR=sh -c 'echo text >$0'", "DEPLOY_SSH_AGE_KEY_FILE="+d.dir+"/keys")
	for _, verb := range []string{"secrets edit ", "secrets rekey "} {
		command := verb + d.dir + "/a.age " + branch
		f.says(t, command, 2, "could not fetch the flake", "pass --offline")
		f.says(t, command+" --offline", 0)
	}
	if got := d.text("a.age"); got != "text\n" {
		t.Errorf("the file has %q", got)
	}
}

func TestTheNodeInTheModulesFlake(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = { web = node "web"; db = node "db"; }; }`)
	top := f.dir
	f.dir = t.TempDir()
	want := f.fingerprint(t, top)["whole"]
	if got := f.fingerprint(t, top+"#web")["whole"]; got != want {
		t.Errorf("with #web the fingerprint is %s, and without it %s", got, want)
	}
	if _, out, errs, contacted := f.run(t, nil, "apply --goal=build --json --on=web --fingerprint="+want+" "+top+"#web"); takenBy(out) != "build web" || contacted {
		t.Errorf("the deploy takes %q\n%s", takenBy(out), errs)
	}
	f.says(t, "apply --fingerprint=print --on=web "+top+"#db", 2, `flake = "`+top+`"`)
}

func TestCommandsUnderOpenTofu(t *testing.T) {
	const (
		overlay = `{"nodes":{"web":{"host":"10.0.0.2","user":"ann"}}}`
		start   = "DEPLOY_SSH_OVERLAY='" + overlay + "' "
	)
	besideAFlake := t.TempDir()
	if err := os.WriteFile(filepath.Join(besideAFlake, "flake.nix"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ name, ref, variable, dir, want string }{
		{name: "a flake", ref: "..", want: start + "deploy-ssh rollback .. --run"},
		{name: "the module's program", ref: "..", variable: "DEPLOY_CALLER_PROGRAM=./my tools/ds", want: start + "'./my tools/ds' rollback .. --run"},
		{name: "a store path", want: start + "deploy-ssh rollback --target-host 10.0.0.2 --run"},
		{name: "a store path beside a flake", dir: besideAFlake},
		{name: "a store path with the operator's map", variable: `DEPLOY_SSH_NODES={"defaults":{"user":"bob"}}`},
		{name: "a password in an input", ref: "..", variable: `DEPLOY_SSH_OVERLAY={"nodes":{"web":{"options":["ProxyCommand=tunnel https://ann:sesame@proxy.invalid"]}}}`},
		{name: "another front-end", ref: "..", variable: "DEPLOY_CALLER=just deploy"},
	} {
		p := Process{Dir: tt.dir, Env: []string{"DEPLOY_CALLER=tofu apply", "DEPLOY_SSH_OVERLAY=" + overlay, tt.variable}}
		if p.Dir == "" {
			p.Dir = t.TempDir()
		}
		call := callOf(p, newApply(p).Flags(), "apply", tt.ref, nil)
		got := call.UndoRun("1", false)
		if !strings.HasPrefix(got, tt.want) || (got == "") != (tt.want == "") || call.Repeats || call.Caller == "" || len(call.Variables) > 1 {
			t.Errorf("%s: expected a command that begins with %q, got %q from %+v", tt.name, tt.want, got, call)
		}
	}
}
