package question

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// machine runs a host's scripts here.
type machine struct {
	sh, scratch string
	asked       int
	// copy, if not nil, gets what a script prints, too.
	copy io.Writer
}

func (m *machine) Run(ctx context.Context, s remote.Script) error {
	m.asked++
	cmd := exec.CommandContext(ctx, m.sh)
	cmd.Stdin, cmd.Stdout = strings.NewReader("(\n"+strings.Replace(s.Text, "scratch='/run'", "scratch='"+m.scratch+"'", 1)+"\n) </dev/null\n"), s.Output
	if m.copy != nil {
		cmd.Stdout = io.MultiWriter(s.Output, m.copy)
	}
	return cmd.Run()
}

// asker asks this machine as host and as deployer.
func asker(t testing.TB, sh string) (*Asker, *machine) {
	if os.Getuid() != 0 {
		t.Skip("a host answers as root")
	}
	m := &machine{sh: sh, scratch: t.TempDir()}
	t.Cleanup(func() {
		if left, err := os.ReadDir(m.scratch); len(left) > 0 || err != nil {
			t.Errorf("%d files are left, %v", len(left), err)
		}
	})
	return &Asker{
		Node: nodemap.Node{Name: "web1", Host: "127.0.0.1"}, Host: m, OldSystem: "/nix/store/old",
		Local: child.Local{Env: append(os.Environ(), "FROM=here")},
	}, m
}

func run(script string) nodemap.Check { return nodemap.Check{Run: nodemap.Command{Script: script}} }

func words(w ...string) nodemap.Check { return nodemap.Check{Run: nodemap.Command{Words: w}} }

// bad are the ways in which a probe can fail to answer, with a part of the error.
var bad = map[string]struct {
	check nodemap.Check
	want  string
}{
	"no such program":                  {run("zpool-x list"), "zpool-x list: it can't run: "},
	"no such program, list":            {words("zpool-x", "list"), "zpool-x list: it can't run: "},
	"no such program, first in a pipe": {run("! zpool-x list | grep bad"), "it can't run: "},
	"a hang":                           {nodemap.Check{Name: "slow", Run: nodemap.Command{Script: "echo working >&2; sleep 60"}, Timeout: nodemap.Duration(time.Second)}, "slow: it took longer than 1s"},
	"too much":                         {run("head -c 100000000 /dev/zero"), "it prints more than 1.0 MB"},
	"killed":                           {run("echo oh >&2; kill -KILL $$"), "signal 9 ended it: oh"},
	"not copied":                       {run("/nix/store/00000000000000000000000000000000-zfs-2.3/bin/zfs list."), "its program is not on the host yet: /nix/store/00000000000000000000000000000000-zfs-2.3"},
	"a NUL":                            {run("echo a\x00b"), "contains a NUL"},
	"nothing asked":                    {nodemap.Check{Name: "empty"}, "empty: it asks nothing"},
}

// A command that survives its closed pipe is stopped when it passes the limit of size, not at its limit of time.
func TestEndlessOutput(t *testing.T) {
	for _, sh := range tooltest.Shells(t) {
		for _, on := range []string{"host", "deployer"} {
			t.Run(sh+"/"+on, func(t *testing.T) {
				t.Parallel()
				a, _ := asker(t, sh)
				survived := t.TempDir() + "/survived"
				check := run("yes || :; sleep 20; touch " + shell.Quote(survived))
				check.On = on
				got, err := a.Ask(t.Context(), []nodemap.Check{check})
				if err != nil || got[0].Err == nil || !strings.Contains(got[0].Err.Error(), "it prints more than") {
					t.Errorf("got %+v, %v", got, err)
				}
				if _, err := os.Stat(survived); err == nil {
					t.Error("the command was not stopped")
				}
			})
		}
	}
}

func TestRun(t *testing.T) {
	for _, sh := range tooltest.Shells(t) {
		for _, on := range []string{"host", "deployer"} {
			t.Run(sh+"/"+on, func(t *testing.T) {
				t.Parallel()
				a, m := asker(t, sh)
				tests := []struct {
					check nodemap.Check
					want  steps.Answer
				}{
					{run("true"), steps.Answer{Holds: true, Saw: "exit status 0"}},
					{run("echo fine"), steps.Answer{Holds: true, Saw: "exit status 0: fine"}},
					{run("echo out; echo 'no such pool' >&2; exit 1"), steps.Answer{Saw: "exit status 1: no such pool"}},
					{run("false\necho on"), steps.Answer{Saw: "exit status 1"}},
					{run("cat"), steps.Answer{Holds: true, Saw: "exit status 0"}},
					{run("sleep 60 &\n echo started"), steps.Answer{Holds: true, Saw: "exit status 0: started"}},
					{run(`echo "$DEPLOY_NODE $DEPLOY_HOST $DEPLOY_SYSTEM $DEPLOY_OLD_SYSTEM"`), steps.Answer{Holds: true, Saw: "exit status 0: web1 127.0.0.1  /nix/store/old"}},
					{words("printf", `%s.`, "it's", "$(x)"), steps.Answer{Holds: true, Saw: "exit status 0: it's.$(x)."}},
				}
				var checks []nodemap.Check
				for _, tt := range tests {
					checks = append(checks, tt.check)
				}
				for _, tt := range bad {
					checks = append(checks, tt.check)
				}
				for i := range checks {
					checks[i].On = on
				}
				got, err := a.Ask(t.Context(), checks)
				if err != nil {
					t.Fatal(err)
				}
				for i, tt := range tests {
					if on == "deployer" && strings.Contains(tt.check.Run.Script, "sleep 60 &") {
						continue
					}
					if !reflect.DeepEqual(got[i], tt.want) {
						t.Errorf("%s: %+v; want %+v", steps.DescribeCheck(tt.check), got[i], tt.want)
					}
				}
				for i, check := range checks[len(tests):] {
					for name, tt := range bad {
						if steps.DescribeCheck(tt.check) == steps.DescribeCheck(check) {
							if answer := got[len(tests)+i]; answer.Holds || answer.Err == nil || !strings.Contains(answer.Err.Error(), tt.want) {
								t.Errorf("%s: %+v; want an error with %q", name, answer, tt.want)
							}
						}
					}
				}
				if want := map[string]int{"host": 1}[on]; m.asked != want {
					t.Errorf("%d exchanges; want %d", m.asked, want)
				}
			})
		}
	}
}

// Each distinct question is asked once.
func TestOnce(t *testing.T) {
	a, _ := asker(t, "sh")
	count := filepath.Join(t.TempDir(), "count")
	check := run("echo x >>" + count)
	other := check
	other.Name = "by another name"
	if _, err := a.Ask(t.Context(), []nodemap.Check{check, other, check}); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(count); string(text) != "x\n" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
}

func TestLostConnection(t *testing.T) {
	a, _ := asker(t, "sh")
	a.Host = lost{}
	if _, err := a.Ask(t.Context(), []nodemap.Check{run("true")}); err == nil {
		t.Error("no error")
	}
}

type lost struct{}

func (lost) Run(context.Context, remote.Script) error { return errors.New("gone") }

func TestFromDeployer(t *testing.T) {
	a, m := asker(t, "sh")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, "/bad", http.StatusFound)
		case "/bad":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/slow":
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	port := server.Listener.Addr().(*net.TCPAddr).Port
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = closed.Close()
	for _, tt := range []struct {
		check nodemap.Check
		want  steps.Answer
	}{
		{nodemap.Check{URL: server.URL}, steps.Answer{Holds: true, Saw: "status 200"}},
		{nodemap.Check{URL: server.URL + "/moved"}, steps.Answer{Holds: true, Saw: "status 302"}},
		{nodemap.Check{URL: server.URL + "/bad"}, steps.Answer{Saw: "status 503"}},
		{nodemap.Check{URL: server.URL + "/slow", Timeout: nodemap.Duration(time.Second)}, steps.Answer{Saw: "no answer within 1s"}},
		{nodemap.Check{Port: port}, steps.Answer{Holds: true, Saw: "open"}},
		{nodemap.Check{Port: closed.Addr().(*net.TCPAddr).Port}, steps.Answer{Saw: "dial tcp " + closed.Addr().String() + ": connect: connection refused"}},
		{nodemap.Check{Fact: "url", Args: map[string]string{"url": server.URL}, Is: json.RawMessage(`{"status":200}`)}, steps.Answer{Holds: true, Saw: "as expected"}},
	} {
		tt.check.On = "deployer"
		got, err := a.Ask(t.Context(), []nodemap.Check{tt.check})
		if err != nil || !reflect.DeepEqual(got[0], tt.want) {
			t.Errorf("%s: %+v, %v; want %+v", steps.DescribeCheck(tt.check), got, err, tt.want)
		}
	}
	if m.asked > 0 {
		t.Error("the host was asked")
	}
}

// The scripts are clean as they run. One call of shellcheck reads them all.
func TestScripts(t *testing.T) {
	all, vars := "(\n"+scripts.Program("begin.sh", nil).String()+")\n", shell.Vars{"limit": "x"}
	for _, f := range facts.Facts {
		for _, arg := range f.Args {
			vars[arg.Name] = "x"
		}
		all += "(\n" + f.Script() + ")\n"
	}
	tooltest.CheckScript(t, "facts", shell.Assign(vars)+all+(&Asker{}).script("/run", probe{words: []string{"true"}}.text()))
}

func TestWhetherACheckWithoutAnAnswerHasRun(t *testing.T) {
	slow := run("sleep 60")
	slow.Timeout = nodemap.Duration(time.Second)
	for name, tt := range map[string]struct {
		check             nodemap.Check
		ran, lacksProgram bool
	}{
		"it takes too long":      {slow, true, false},
		"its program is missing": {run("no-such-program"), false, true},
		"it can't begin":         {run("\x00"), false, false},
	} {
		for _, on := range []string{"host", "deployer"} {
			a, _ := asker(t, tooltest.Shells(t)[0])
			tt.check.On = on
			got, err := a.Ask(t.Context(), []nodemap.Check{tt.check})
			if err != nil || got[0].Err == nil || got[0].Ran != tt.ran || got[0].LacksProgram != tt.lacksProgram {
				t.Errorf("%s on the %s: got %+v, %v", name, on, got, err)
			}
		}
	}
}
