package probe

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
)

const (
	systemEtc   = "/run/current-system/etc/"
	systemUnits = systemEtc + "systemd/system/"
	invocations = "/run/systemd/units/invocation:"
	agenixToken = "/run/agenix/token"
)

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
	h.Output(Scripts.Program("stale.sh", nil).Call("note_inputs", "5000").String())
}

func TestWhichServicesAreStale(t *testing.T) {
	t.Parallel()
	app := func(settings string, more ...map[string]string) tree {
		return merged(append(more, serviceFiles("app.service", settings))...)
	}
	const (
		readsToken = "EnvironmentFile=" + agenixToken
		secret     = "app.service secret " + agenixToken
		file       = "app.service file /etc/app.conf"
		start      = "/nix/store/a-unit-script-app-start/bin/app-start"
		reloaded   = "StateChangeTimestampMonotonic=6000000"
		kept       = "X-RestartIfChanged=false\n"
	)
	rotated, edited := tree{agenixToken: "new"}, tree{systemEtc + "app.conf": "new"}
	reloadUnits := func(unit string) tree {
		return tree{
			"/run/current-system/activate": "sops-install-secrets /nix/store/d-manifest.json",
			"/nix/store/d-manifest.json": `{"secrets":[{"path":"` + agenixToken + `","reloadUnits":["` + unit + `"],"restartUnits":[],"sopsFile":"x"},` +
				`{"path":"/var/key","reloadUnits":["app.service"]}]}`,
		}
	}
	type properties = map[string]string
	for _, tt := range []struct {
		name          string
		before, after tree
		units         properties
		want          string
	}{
		{"an environment file", app(readsToken), rotated, nil, secret},
		{"the same value again", app(readsToken), tree{agenixToken: "old"}, nil, ""},
		{"it has restarted", app(readsToken), merged(rotated, tree{invocations + "app.service": "-> second"}), nil, ""},
		{"it has stopped", app(readsToken), merged(rotated, tree{invocations + "app.service": scripttest.Absent}), nil, ""},
		{"a reload doesn't renew a secret", app("ExecStart=a --key=" + agenixToken), rotated, properties{"app.service": reloaded}, secret},
		{"a credential in a drop-in", app("", tree{systemUnits + "app.service.d/overrides.conf": "[Service]\nLoadCredential=t:" + agenixToken}), rotated, nil, secret},
		{"a continued line", app("ExecStart=a \\\n  --key " + agenixToken), rotated, nil, secret},
		{"a script", app("ExecStart="+start, tree{start: "#!/bin/sh\nx=$(<" + agenixToken + ")\n"}), rotated, nil, secret},
		{"the settings of a script", app("ExecStart="+start, tree{
			start: "#!/bin/sh\nexec a -c /nix/store/b-app.json\n", "/nix/store/b-app.json": `{"key":"file:` + agenixToken + `"}`,
		}), rotated, nil, secret},
		{"settings in /etc", app("ExecStart=a /etc/app.conf", tree{systemEtc + "app.conf": "key " + agenixToken + ";"}), rotated, nil, secret},
		{"folders and programs beside it", app("ExecStart=/nix/store/c-a/a /nix/store/c-a /etc/systemd "+agenixToken, tree{"/nix/store/c-a/a": "\x00"}), rotated, nil, secret},
		{"other paths and texts", app("# " + agenixToken + "\nExecStop=a " + agenixToken + "\nExecStart=a " + agenixToken + ".pub /mnt" + agenixToken), rotated, nil, ""},
		{"a secret that is new", app("EnvironmentFile=-/run/secrets/db/key"), tree{"/run/secrets/db/key": "new"}, nil, "app.service secret /run/secrets/db/key"},
		{"a pattern", app("EnvironmentFile=/run/agenix/t*"), rotated, nil, "app.service secret /run/agenix/t*"},
		{"an instance", tree{systemUnits + "job@.service": "[Service]\nEnvironmentFile=/run/agenix/%i\n", invocations + "job@token.service": "-> first", invocations + "job@other.service": "-> first"},
			rotated, nil, "job@token.service secret " + agenixToken},
		{"another path of agenix", app("ExecStart=a /var/key /var/data", tree{
			"/run/current-system/activate": `[ "/var/key" != "/run/agenix/key" ] && mkdir -p "$(dirname "/var/key")"`,
		}), tree{"/var/key": "new", "/var/data": "new"}, nil, "app.service secret /var/key"},
		{"another path of sops-nix", app("ExecStart=a /var/key", tree{
			"/run/current-system/activate": "sops-install-secrets /nix/store/d-manifest.json", "/nix/store/d-manifest.json": `{"secrets":[{"path":"/var/key","sopsFile":"x"}]}`,
		}), tree{"/var/key": "new"}, nil, "app.service secret /var/key"},

		{"a file", app("ExecStart=a /etc/app.conf"), edited, nil, file},
		{"a file of its script", app("ExecStart="+start, tree{start: "#!/bin/sh\na /etc/app.conf\n"}), edited, nil, file},
		{"a reload is enough for it", app("ExecStart=a /etc/app.conf"), edited, properties{"app.service": reloaded}, ""},
		{"a failed reload is not", app("ExecStart=a /etc/app.conf"), edited, properties{"app.service": reloaded + " ReloadResult=exit-code"}, file},
		{"nor one for an environment file", app("EnvironmentFile=/etc/app.conf"), edited, properties{"app.service": reloaded}, file},
		{"a file that is only mounted", app("BindReadOnlyPaths=/etc/app.conf"), edited, nil, ""},
		{"a file of a getty", serviceFiles("getty@tty1.service", "ExecStart=a /etc/app.conf"), edited, nil, ""},

		{"its program", app(kept + "ExecStart=a"), app(kept + "ExecStart=b"), nil, "app.service unit forbidden"},
		{"its description", app(kept), app(kept + "[Unit]\nDescription=b"), nil, ""},
		{"a unit that the switch reloads", app(kept + "X-ReloadIfChanged=true\nNice=1"), app(kept + "X-ReloadIfChanged=true\nNice=2"), nil, ""},
		{"a unit of systemd", serviceFiles("user@0.service", kept+"Nice=1"), serviceFiles("user@0.service", kept+"Nice=2"), nil, ""},

		{"a finished job", app(readsToken), rotated, properties{"app.service": "SubState=exited"}, secret + " finished"},
		{"a finished job's file", app("ExecStart=a /etc/app.conf"), edited, properties{"app.service": "SubState=exited"}, ""},
		{"a timer's job", app(readsToken), rotated, properties{"app.service": "TriggeredBy=app.timer"}, secret + " timer"},
		{"a daemon with a timer", app(readsToken), rotated, properties{"app.service": "TriggeredBy=app.timer WantedBy=multi-user.target"}, secret},
		{"a running dump requires it", app(readsToken), rotated, properties{"app.service": "RequiredBy=dump.service", "dump.service": "ActiveState=activating TriggeredBy=dump.timer"}, secret + " timer"},
		{"a dump requires its database", app(readsToken, serviceFiles("db.service", readsToken)), rotated,
			properties{"db.service": "RequiredBy=dump.service", "dump.service": "TriggeredBy=dump.timer"}, secret + " sharer; db.service secret " + agenixToken + " timer"},
		{"an idle one does", app(readsToken), rotated, properties{"app.service": "RequiredBy=dump.service", "dump.service": scripttest.Inactive + "TriggeredBy=dump.timer"}, secret},
		{"sops-nix has reloaded it", app("ExecStart=a "+agenixToken, reloadUnits("app.service")), rotated, properties{"app.service": reloaded}, ""},
		{"sops-nix should have", app("ExecStart=a "+agenixToken, reloadUnits("app.service")), rotated, nil, secret},
		{"sops-nix reloads another unit", app("ExecStart=a "+agenixToken, reloadUnits("myapp.service")), rotated, properties{"app.service": reloaded}, secret},
		{"systemd reads what sops-nix reloads for", app(readsToken, reloadUnits("app.service")), rotated, properties{"app.service": reloaded}, secret},
		{"a job with something to stop", app(readsToken + "\nExecStop=a"), rotated, properties{"app.service": "SubState=exited"}, secret + " finished"},
		{"it forbids a restart", app(kept + readsToken), rotated, nil, secret + " forbidden"},
		{"it sets up the network", app(readsToken), rotated, properties{"app.service": "Before=network.target"}, secret + " login"},
		{"a VPN", serviceFiles("tailscaled.service", readsToken), rotated, nil, "tailscaled.service secret " + agenixToken + " login"},
		{"a reverse tunnel", serviceFiles("frp-home.service", readsToken), rotated, nil, "frp-home.service secret " + agenixToken + " login"},
		{"the directory of users", serviceFiles("sssd.service", readsToken), rotated, nil, "sssd.service secret " + agenixToken + " login"},
		{"a name that begins like a tunnel's", serviceFiles("torrents.service", readsToken), rotated, nil, "torrents.service secret " + agenixToken},
		{"one that begins like a router's", serviceFiles("birdnet.service", readsToken), rotated, nil, "birdnet.service secret " + agenixToken},
		{"a bridge requires it", app(readsToken), rotated, properties{"app.service": "RequiredBy=br0-netdev.service", "br0-netdev.service": ""}, secret + " login"},
		{"sshd requires it", app(readsToken), rotated, properties{"app.service": "RequiredBy=a.target", "a.target": "BoundBy=sshd.service", "sshd.service": ""}, secret + " login"},
		{"services require each other", app(readsToken), rotated, properties{"app.service": "RequiredBy=b.service", "b.service": "RequiredBy=app.service"}, secret},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(merged(tree{"/run/deploy-ssh": scripttest.Folder, agenixToken: "old", systemEtc + "app.conf": "old"}, tt.before))
			answerAbout(h, tt.units)
			noteInputs(h)
			h.Put(tt.after)
			if got := staleOn(t, h); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, got)
			}
		})
	}
}

func TestAServiceStaysStaleUntilItsValueIsBack(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		h.Put(merged(tree{"/run/deploy-ssh": scripttest.Folder, agenixToken: "one"}, serviceFiles("app.service", "EnvironmentFile="+agenixToken)))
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
		units := map[string]string{"db.service": "Before=api.service,later.service,unchanged.service"}
		h.Put(merged(serviceFiles("db.service", "EnvironmentFile="+agenixToken), serviceFiles("api.service", "EnvironmentFile="+agenixToken)))
		failures := tree{}
		for name, secret := range map[string]string{
			"app": agenixToken, "later": copied, "unordered": copied, "unchanged": other, "job": agenixToken, "kept": agenixToken + "\nX-RestartIfChanged=false",
		} {
			h.Put(serviceFiles(name+".service", "EnvironmentFile="+secret))
			units[name+".service"] = scripttest.Failed
			failures[invocations+name+".service"] = scripttest.Absent
		}
		units["job.service"] += "TriggeredBy=job.timer"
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
		if calls := h.Calls("systemctl show"); len(calls) != 2 {
			t.Errorf("expected one question about the stale services and one about the sharers, got %q", calls)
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
