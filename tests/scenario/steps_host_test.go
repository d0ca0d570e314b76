package scenario_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// order is what the program act reads; see tests/scenario/cmd/act.
type order struct {
	Settings ssh.Settings
	Node     nodemap.Node
	Do, Undo []nodemap.Step
	Close    bool
	Earlier  []host.OpenStep
}

// What steps do on a real host: as other users, with large files, when the deployer is killed, over a reboot.
func TestStepsOnAHost(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	rig.Require(t)
	act := filepath.Join(t.TempDir(), "act")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", act, "github.com/deploy-ssh/deploy-ssh/tests/scenario/cmd/act").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	program, err := os.ReadFile(act)
	if err != nil {
		t.Fatal(err)
	}
	r, ctx := rig.Start(t, rig.Config{Targets: []rig.Target{{Name: "web1"}}}), t.Context()
	web1 := r.Host("web1")
	if err := r.Deployer.WriteFile(ctx, "/usr/local/bin/act", program, 0o755); err != nil {
		t.Fatal(err)
	}
	sh := func(t *testing.T, h *rig.Host, script string) string {
		t.Helper()
		out, err := h.Sh(ctx, script)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	sh(t, web1, "useradd -m oper && useradd -m -s /usr/sbin/nologin postgres && install -d -o oper -m 700 /home/oper/.ssh && "+
		"install -o oper -m 600 /root/.ssh/authorized_keys /home/oper/.ssh/ && echo 'oper ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/oper")
	settings := ssh.Settings{Host: web1.Addr, User: "root", HostKeys: []string{web1.HostKey}}
	input := func(t *testing.T, o order) *bytes.Reader {
		if o.Settings.Host == "" {
			o.Settings = settings
		}
		o.Node.Name = "web1"
		for line := range strings.Lines(sh(t, web1, "cat /nix/var/deploy-ssh/steps 2>/dev/null || :")) {
			o.Earlier = append(o.Earlier, host.OpenStep{Name: strings.TrimSuffix(line, "\n")})
		}
		text, err := json.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		return bytes.NewReader(text)
	}
	take := func(t *testing.T, o order) (string, error) {
		t.Helper()
		result, err := r.Deployer.Run(ctx, rig.Cmd{Args: []string{"act"}, Dir: "/root", Stdin: input(t, o)})
		if err != nil {
			t.Fatal(err)
		}
		if result.Code != 0 {
			err = fmt.Errorf("%s", strings.TrimSpace(result.Stderr))
		}
		return result.Stdout, err
	}

	t.Run("as other users", func(t *testing.T) {
		elevated := settings
		elevated.User = "oper"
		who := func(as string) nodemap.Step {
			return nodemap.Step{Name: as, Place: nodemap.Place{As: as}, Stdin: nodemap.Plain("input\n"),
				Run: nodemap.Command{Script: "echo $(id -un) $(id -Gn) $HOME $USER $(pwd) $(id -ru) $DEPLOY_NODE; cat; touch /run/it 2>&1 || :"}}
		}
		out, err := take(t, order{Settings: elevated, Do: []nodemap.Step{who(""), who("postgres"), who("oper")}, Close: true})
		want := "root root /root root /root 0 web1\ninput\npostgres postgres /home/postgres postgres /home/postgres 1001 web1\ninput\n" +
			"touch: cannot touch '/run/it': Permission denied\noper oper /home/oper oper /home/oper 1000 web1\ninput\ntouch: cannot touch '/run/it': Permission denied\n"
		if err != nil || out != want {
			t.Errorf("%v, printed\n%s\nwant\n%s", err, out, want)
		}
	})

	t.Run("there and back", func(t *testing.T) {
		sh(t, r.Deployer, "head -c 20000000 /dev/urandom >/root/big")
		put := nodemap.Step{Name: "put", Put: &nodemap.Put{Path: "/srv/big", File: "/root/big", Owner: "postgres", Mode: "0600"}}
		get := nodemap.Step{Name: "get", Get: &nodemap.Get{Path: "/srv/big", To: "got"}}
		if _, err := take(t, order{Do: []nodemap.Step{put, get}}); err != nil {
			t.Fatal(err)
		}
		sh(t, r.Deployer, "cmp /root/big /root/got/web1/big")
		if got := sh(t, web1, "stat -c '%U %G %a' /srv/big"); got != "postgres root 600\n" {
			t.Errorf("the file belongs to %s", got)
		}
		if _, err := take(t, order{Undo: []nodemap.Step{put}}); err != nil {
			t.Fatal(err)
		}
		sh(t, web1, "[ -z \"$(ls -A /srv)\" ]")
	})

	// begin takes steps in the background and returns when the host says that they have got so far.
	begin := func(t *testing.T, o order, until string) {
		t.Helper()
		_, err := r.Deployer.Run(ctx, rig.Cmd{Args: []string{"sh", "-c", "cat >/root/order; setsid act </root/order >/root/log 2>&1 & echo $! >/root/pid"}, Stdin: input(t, o)})
		if err != nil {
			t.Fatal(err)
		}
		sh(t, web1, "await '"+until+"'")
	}
	kill := func(t *testing.T) { sh(t, r.Deployer, "kill -KILL $(cat /root/pid) 2>/dev/null; true") }

	t.Run("killed while a command runs", func(t *testing.T) {
		step := nodemap.Step{Name: "out of the pool", Run: nodemap.Command{Script: "echo $$ >/root/pid; while sleep 0.1; do :; done"},
			Undo: nodemap.Command{Script: "! kill -0 $(cat /root/pid)"}}
		begin(t, order{Do: []nodemap.Step{step}}, "[ -s /root/pid ]")
		kill(t)
		if err := web1.Reboot(ctx); err != nil {
			t.Fatal(err)
		}
		seen, err := host.Parse([]byte(sh(t, web1, probe.Observe("/nix/store/x"))))
		if err != nil || len(seen.OpenSteps) != 1 || seen.OpenSteps[0].Name != step.Name || !strings.HasPrefix(seen.OpenSteps[0].Run, "run-") {
			t.Errorf("after a reboot the host has the open steps %+v, %v", seen.OpenSteps, err)
		}
		begin(t, order{Do: []nodemap.Step{step}}, "kill -0 $(cat /root/pid)")
		kill(t)
		// The host may still be ending the command. The undo waits for that.
		if _, err := take(t, order{Undo: []nodemap.Step{step}, Close: true}); err != nil {
			t.Error(err)
		}
		sh(t, web1, "[ ! -e /nix/var/deploy-ssh ]")
	})

	// The host doesn't learn that the deployer is gone, and its command goes on for a while. The undo waits.
	t.Run("frozen while a command runs", func(t *testing.T) {
		relay, err := r.Relay(ctx, web1, 22, rig.LinkSpec{})
		if err != nil {
			t.Fatal(err)
		}
		defer relay.Close()
		frozen := settings
		frozen.Host, frozen.Options = relay.Addr, []string{fmt.Sprintf("Port=%d", relay.Port)}
		frozen.Remote.Patience = 5 * time.Second
		step := nodemap.Step{Name: "dump", Run: nodemap.Command{Script: "echo $$ >/root/dump; while sleep 0.1; do :; done"},
			Undo: nodemap.Command{Script: "! kill -0 $(cat /root/dump)"}}
		begin(t, order{Settings: frozen, Do: []nodemap.Step{step}}, "[ -s /root/dump ]")
		relay.Freeze()
		kill(t)
		sh(t, web1, "kill -0 $(cat /root/dump)")
		if _, err := take(t, order{Undo: []nodemap.Step{step}, Close: true}); err != nil {
			t.Error(err)
		}
	})

	// The file is the old one or the new one at any moment, and no change of it is forgotten.
	t.Run("killed while a file is put", func(t *testing.T) {
		relay, err := r.Relay(ctx, web1, 22, rig.LinkSpec{BytesPerSecond: 20_000_000})
		if err != nil {
			t.Fatal(err)
		}
		defer relay.Close()
		slow := settings
		slow.Host, slow.Options = relay.Addr, []string{fmt.Sprintf("Port=%d", relay.Port)}
		step := nodemap.Step{Name: "put", Put: &nodemap.Put{Path: "/srv/big", File: "/root/big"}}
		wanted := strings.Fields(sh(t, r.Deployer, "sha256sum /root/big"))[0]
		sh(t, web1, "echo old >/srv/big; chmod 604 /srv/big")
		old := strings.Fields(sh(t, web1, "sha256sum /srv/big"))[0]
		for range 6 {
			begin(t, order{Settings: slow, Do: []nodemap.Step{step}}, "[ -s /nix/var/deploy-ssh/steps ]")
			moment := rand.N(1800 * time.Millisecond)
			time.Sleep(moment)
			kill(t)
			now := strings.Fields(sh(t, web1, "sha256sum /srv/big"))[0]
			if now != old && now != wanted {
				t.Errorf("killed after %v: the file is neither the old one nor the new one", moment)
			}
			if _, err := take(t, order{Undo: []nodemap.Step{step}}); err != nil {
				t.Errorf("killed after %v: %v", moment, err)
			}
			if got := sh(t, web1, "ls -A /srv; stat -c %a /srv/big; cat /srv/big /nix/var/deploy-ssh/steps"); got != "big\n604\nold\n" {
				t.Errorf("killed after %v: the undo leaves %.200q", moment, got)
			}
		}
	})
}
