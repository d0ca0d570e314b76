package probe

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const (
	systemEtc   = "/run/current-system/etc/"
	systemUnits = systemEtc + "systemd/system/"
	invocations = "/run/systemd/units/invocation:"
	agenixToken = "/run/agenix/token"
)

// watch gives a host the deployer's list for its running system.
func watch(h *scripttest.Host, inputs ...string) {
	h.Write("/run/deploy-ssh/watched", "system /run/current-system\n"+strings.Join(inputs, "\n")+"\n")
}

// serviceFiles are those of a running service.
func serviceFiles(name, settings string) tree {
	return tree{systemUnits + name: "[Service]\n" + settings + "\n", invocations + name: "-> first"}
}

// answerAbout makes a systemctl for which each unit runs, with further properties for some.
func answerAbout(h *scripttest.Host, properties map[string]string) {
	units := scripttest.Units{}
	running, _ := filepath.Glob(h.Path(invocations) + "*")
	for _, link := range running {
		units[strings.TrimPrefix(link, h.Path(invocations))] = ""
	}
	maps.Copy(units, properties)
	for unit, more := range units {
		units[unit] = "StateChangeTimestampMonotonic=1000 ReloadResult=success " + more
	}
	h.SetUnits(units)
}

func readStale(t *testing.T, h *scripttest.Host) host.Host {
	t.Helper()
	seen, err := host.Parse([]byte(h.Output(script("askstale.sh", nil)) + "observed yes\n"))
	if err != nil {
		t.Fatal(err)
	}
	return seen
}

// staleOn describes each stale service as "UNIT KIND PATH", with the obstacle if only a person may restart it.
func staleOn(t *testing.T, h *scripttest.Host) string {
	t.Helper()
	seen := readStale(t, h)
	if seen.StaleUnread {
		t.Fatal("the stale services were not read")
	}
	var all []string
	for _, in := range seen.Stale {
		line := strings.TrimSpace(in.Unit + " " + string(in.Kind) + " " + in.Path)
		if in.Manual {
			line += " " + string(in.Obstacle)
		}
		all = append(all, line)
	}
	return strings.Join(all, "; ")
}

func noteInputs(h *scripttest.Host) {
	h.Output(Scripts.Program("noteinputs.sh", nil).Call("note_inputs", "5000").String())
}

// The tables of package host have the rules. These rows show that the host notes and prints what those need.
func TestWhatAHostNotesAboutInputs(t *testing.T) {
	t.Parallel()
	const (
		secret   = "app.service secret " + agenixToken
		file     = "app.service file /etc/app.conf"
		instance = "job@token.service secret " + agenixToken
		template = "job@.service secret /run/agenix/%i"
		reloaded = "StateChangeTimestampMonotonic=6000000"
		kept     = "X-RestartIfChanged=false"
	)
	rotated, edited := tree{agenixToken: "new"}, tree{systemEtc + "app.conf": "new"}
	jobs := tree{systemUnits + "job@.service": "", invocations + "job@token.service": "-> first", invocations + "job@other.service": "-> first"}
	reloadsApp := tree{
		"/run/current-system/activate": "sops-install-secrets /nix/store/d-manifest.json",
		"/nix/store/d-manifest.json":   `{"secrets":[{"path":"` + agenixToken + `","reloadUnits":["app.service"],"restartUnits":[],"sopsFile":"x"}]}`,
	}
	listed := func(system, input string) tree {
		return tree{"/run/deploy-ssh/watched": "system " + system + "\n" + input + "\n"}
	}
	type properties = map[string]string
	for _, tt := range []struct {
		name, watched string
		before, after tree
		units         properties
		want          string
	}{
		{"a secret", secret, nil, rotated, nil, secret},
		{"the same value again", secret, nil, tree{agenixToken: "old"}, nil, ""},
		{"it has restarted", secret, nil, merged(rotated, tree{invocations + "app.service": "-> second"}), nil, ""},
		{"it has stopped", secret, nil, merged(rotated, tree{invocations + "app.service": scripttest.Absent}), nil, ""},
		{"a secret that is new", "app.service secret /run/secrets/key", nil, tree{"/run/secrets/key": "new"}, nil, "app.service secret /run/secrets/key"},
		{"a secret that is gone", secret, nil, tree{agenixToken: scripttest.Absent}, nil, ""},
		{"a pattern", "app.service secret /run/agenix/t*", nil, rotated, nil, "app.service secret /run/agenix/t*"},
		{"an instance", template, jobs, rotated, nil, instance},
		{"its template forbids restarts", template, merged(jobs, tree{systemUnits + "job@.service": kept}), rotated, nil, instance + " forbidden"},
		{"its drop-in does", secret, tree{systemUnits + "app.service.d/overrides.conf": kept}, rotated, nil, secret + " forbidden"},
		{"sops-nix has reloaded it", secret, reloadsApp, rotated, properties{"app.service": reloaded}, ""},
		{"but systemd reads it", secret, merged(reloadsApp, serviceFiles("app.service", "EnvironmentFile="+agenixToken)), rotated, properties{"app.service": reloaded}, secret},
		{"a file", file, nil, edited, nil, file},
		{"a reload", file, nil, edited, properties{"app.service": reloaded}, ""},
		{"its unit", "app.service unit - ExecStart=a b;", serviceFiles("app.service", kept), listed("/run/current-system", "app.service unit - ExecStart=a c;"), nil, "app.service unit forbidden"},
		{"the unit of another system", "app.service unit - ExecStart=a;", serviceFiles("app.service", kept), listed("/nix/store/other", "app.service unit - ExecStart=b;"), nil, ""},
		{"the list has only another system", "", listed("/nix/store/other", secret), rotated, nil, secret},
		{"only another system names it", "system /nix/store/other\n" + secret, nil, rotated, nil, ""},
		{"sshd requires it", secret, nil, rotated, properties{"app.service": "RequiredBy=a.target", "a.target": "BoundBy=sshd.service", "sshd.service": ""}, secret + " login"},
		{"services require each other", secret, nil, rotated, properties{"app.service": "RequiredBy=b.service", "b.service": "RequiredBy=app.service"}, secret},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			watch(h, tt.watched)
			h.Put(merged(tree{agenixToken: "old", systemEtc + "app.conf": "old"}, serviceFiles("app.service", ""), tt.before))
			answerAbout(h, tt.units)
			noteInputs(h)
			h.Put(tt.after)
			if got := staleOn(t, h); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, got)
			}
		})
	}
}

func TestAChangedUnitOutlastsAListWithoutItsSystem(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		h.Put(serviceFiles("db.service", "X-RestartIfChanged=false"))
		answerAbout(h, nil)
		watch(h, "db.service unit - ExecStart=a;")
		noteInputs(h)
		h.Write("/run/deploy-ssh/watched", "system /nix/store/next\n")
		noteInputs(h)
		watch(h, "db.service unit - ExecStart=b;")
		if got := staleOn(t, h); got != "db.service unit forbidden" {
			t.Errorf("the stale services are %q", got)
		}
	})
}

func TestANoteWithoutAList(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		h.Put(merged(tree{"/run/deploy-ssh": scripttest.Folder}, serviceFiles("app.service", "")))
		var unread []bool
		for _, change := range []tree{{}, {agenixToken: "one"}, {"/run/deploy-ssh/watched": "system /run/current-system\n"}} {
			h.Put(change)
			noteInputs(h)
			unread = append(unread, readStale(t, h).StaleUnread)
		}
		if diff := cmp.Diff([]bool{false, true, false}, unread); diff != "" {
			t.Errorf("unread without secrets, with one, and with a list (-want +got):\n%s", diff)
		}
	})
}

// Release 0.14.0 noted one value for each input, and the settings of every service.
func TestTheNoteOfAnEarlierRelease(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		const secret = "app.service secret " + agenixToken
		old := fmt.Sprintf("=%x", sha256.Sum256([]byte("old")))
		h.Put(merged(serviceFiles("app.service", "X-RestartIfChanged=false"), serviceFiles("web.service", ""), tree{
			agenixToken: "new",
			"/run/deploy-ssh/inputs": "before " + agenixToken + " " + old + "\nwas-stale app.service\napp.service first secret " + agenixToken + " 900 " + old +
				"\napp.service first unit - 900 ExecStart=a b;\nweb.service first unit - 900 ExecStart=c;\ndb.service gone secret " + agenixToken + " 900 " + old + "\n",
		}))
		answerAbout(h, nil)
		if got := staleOn(t, h); got != secret+" forbidden" || !readStale(t, h).Stale[0].WasStale {
			t.Errorf("before a switch, the stale services are %q", got)
		}
		watch(h, secret, "app.service unit - ExecStart=a c;")
		noteInputs(h)
		if got := staleOn(t, h); got != "app.service unit forbidden; "+secret+" forbidden" {
			t.Errorf("after a switch, the stale services are %q", got)
		}
		if answer := h.Output(script("askstale.sh", nil)); regexp.MustCompile(`[0-9a-f]{64}`).MatchString(answer) {
			t.Errorf("a digest has left the host:\n%s", answer)
		}
	})
}

func TestAServiceStaysStaleUntilItsValueIsBack(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		h.Put(merged(tree{"/run/deploy-ssh": scripttest.Folder, agenixToken: "one"}, serviceFiles("app.service", "EnvironmentFile="+agenixToken)))
		watch(h, "app.service secret "+agenixToken)
		answerAbout(h, nil)
		var stale []bool
		for _, deploy := range []tree{{agenixToken: "two"}, {}, {agenixToken: "one"}, {agenixToken: "two", invocations + "app.service": "-> second"}, {agenixToken: "one"}} {
			noteInputs(h)
			h.Put(deploy)
			stale = append(stale, staleOn(t, h) != "")
		}
		if diff := cmp.Diff([]bool{true, true, false, false, true}, stale); diff != "" {
			t.Errorf("stale after each deploy (-want +got):\n%s", diff)
		}
		if info, err := os.Stat(h.Path("/run/deploy-ssh/inputs")); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("others can read the digests: %v, %v", info, err)
		}

		h.StandIn("systemctl", "exit 1")
		if got := readStale(t, h); !got.StaleUnread || len(got.Stale.With(host.Unanswered)) != 1 {
			t.Errorf("without an answer from systemd, the host says %v, %v", got.StaleUnread, got.Stale)
		}
	})
}

func TestServicesThatShareASecret(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		const copied, other = "/run/agenix/copy", "/run/agenix/other"
		h.Put(tree{"/run/deploy-ssh": scripttest.Folder, agenixToken: "old", copied: "old", other: "old"})
		units := map[string]string{"api.service": "After=db.service"}
		watched := []string{"db.service secret " + agenixToken, "api.service secret " + agenixToken}
		h.Put(merged(serviceFiles("db.service", "EnvironmentFile="+agenixToken), serviceFiles("api.service", "EnvironmentFile="+agenixToken)))
		failures := tree{}
		for name, secret := range map[string]string{
			"app": agenixToken, "later": copied, "unordered": copied, "unchanged": other, "job": agenixToken, "kept": agenixToken + "\nX-RestartIfChanged=false",
		} {
			h.Put(serviceFiles(name+".service", "EnvironmentFile="+secret))
			watched = append(watched, name+".service secret "+strings.Fields(secret)[0])
			units[name+".service"] = scripttest.Failed
			failures[invocations+name+".service"] = scripttest.Absent
		}
		units["job.service"] += "TriggeredBy=job.timer"
		units["later.service"] += "After=db.service"
		units["unchanged.service"] += "After=db.service"
		watch(h, watched...)
		answerAbout(h, units)
		noteInputs(h)
		h.Put(failures)
		noteInputs(h) // as before a rollback
		h.Put(tree{agenixToken: "new", copied: "new"})

		seen := readStale(t, h)
		sharers := slices.DeleteFunc(seen.SecretFacts.Sharers.Restartable(), func(in host.Input) bool { return in.Path != agenixToken })
		if diff := cmp.Diff([]string{"app.service", "later.service"}, sharers.Units()); diff != "" {
			t.Errorf("the sharers (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff([]string{"db.service", "api.service"}, seen.Stale.Units()); diff != "" {
			t.Errorf("the stale services (-want +got):\n%s", diff)
		}
		if calls := h.Calls("systemctl show"); len(calls) != 1 {
			t.Errorf("expected one question about all services, got %q", calls)
		}
	})
}

func TestClosedPorts(t *testing.T) {
	socket := func(address, unit string) string {
		return "LISTEN 0 5 " + address + " 0.0.0.0:* uid:80 ino:1 sk:61000 cgroup:/system.slice/" + unit + " <->"
	}
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		h.Put(tree{"/proc/sys/net/ipv4/ip_local_port_range": "32768\t60999\n", invocations + "moved.service": "-> a", invocations + "slow.service": "-> a"})
		h.Write("/run/ports", strings.Join([]string{
			socket("127.0.0.1:80", "moved.service"), socket("*:40000", "moved.service"), socket("0.0.0.0:443", "moved.service"),
			socket("[::]:61000", "slow.service"), socket("*:25", "removed.service"), socket("*:6010", "session-1.scope"), "",
		}, "\n"))
		h.Answer("ss", "-Hltne", scripttest.Print(socket("127.0.0.1:8080", "moved.service"), socket("[::]:443", "other.service")))
		got := h.Output(Scripts.Program("ports.sh", nil).Call("say_closed_ports", "/run/ports").String())
		if want := "closed-port 80 moved.service listening\nclosed-port 61000 slow.service silent\n"; got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	})
}
