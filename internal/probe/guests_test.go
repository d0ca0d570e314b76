package probe

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// secretOfGuests is wherever the engines' files and the services can have a secret.
const secretOfGuests = "hunter2"

// dockerConfig has the shape of a config.v2.json of Docker 26.
func dockerConfig(name, exitCode, label string) string {
	return `{"State":{"Running":false,"ExitCode":` + exitCode + `,"StartedAt":"2026-01-01T10:00:00.5Z","Health":{"Log":[{"ExitCode":7,"Output":"hunter2"}]}},` +
		`"Config":{"Env":["PASSWORD=hunter2","JSON={\"Name\":\"/hunter2\",\"AutoRemove\":true}"],"Labels":{` + label + `}},` +
		`"Name":"/` + name + `","HasBeenManuallyStopped":false,"MountPoints":{"/data":{"Name":"hunter2"}}}`
}

func readGuests(t *testing.T, h *machine, text string) guests.Reading {
	t.Helper()
	answer := h.Output(text)
	if strings.Contains(answer, secretOfGuests) {
		t.Errorf("a secret has left the host:\n%s", answer)
	}
	read, err := host.Parse([]byte(answer))
	if err != nil {
		t.Fatal(err)
	}
	return read.Guests
}

func TestListOfGuests(t *testing.T) {
	const (
		data       = "/var/lib/docker/containers/"
		storage    = "/var/lib/containers/storage/overlay-containers/"
		daemon     = "/nix/store/daemon.json"
		container  = invocation + "docker-aa.scope"
		shop       = "shop (docker-aa.scope)"
		withConfig = "--config-file=" + daemon
	)
	config := dockerConfig("shop", "0", "")
	docker := func(more tree) tree { return merged(tree{container: "-> x", data + "aa/config.v2.json": config}, more) }
	pods := `[` + strings.Repeat(`{"id":"ee","names":["another one"]},`, 300) + `{"id":"cc","names":["db"]}]`
	for _, tt := range []struct {
		name, service, flags string
		before, after        tree
		lost, others         string
	}{
		{name: "Docker", service: "docker", before: docker(nil), lost: shop},
		{name: "--rm", service: "docker", before: docker(tree{data + "aa/hostconfig.json": `{"Binds":["hunter2"],"AutoRemove":true}`}), others: shop},
		{name: "stopped by a client", service: "docker", before: docker(nil), others: shop,
			after: tree{data + "aa/config.v2.json": strings.Replace(config, `Stopped":false`, `Stopped":true`, 1)}},
		{name: "live-restore in the settings", service: "docker", flags: withConfig, others: shop,
			before: docker(tree{daemon: "{\n  \"live-restore\": true,\n  \"proxies\": {\"http-proxy\": \"hunter2\"}\n}\n"})},
		{name: "turned off there", service: "docker", flags: withConfig, before: docker(tree{daemon: `{"live-restore": false}`}), lost: shop},
		{name: "in /etc", service: "docker", before: docker(tree{"/etc/docker/daemon.json": `{"live-restore":true}`}), others: shop},
		{name: "as a flag", service: "docker", flags: "--live-restore", before: docker(nil), others: shop},
		{name: "another data-root", service: "docker", flags: withConfig + " --log-opt token=hunter2", lost: shop,
			before: tree{container: "-> x", daemon: "{\n  \"data-root\": \"/srv/d\"\n}\n", "/srv/d/containers/aa/config.v2.json": config, data + "other": folder}},
		{name: "no files", service: "docker", before: tree{container: "-> x"}, lost: "docker-aa.scope"},
		{name: "compose", service: "docker", before: docker(nil), lost: "web (docker-bb.scope)", others: shop,
			after: tree{data + "aa/config.v2.json": absent, data + "bb/config.v2.json": dockerConfig("web", "3", `"com.docker.compose.oneoff":"False"`)}},
		{name: "podman", service: "podman-restart", lost: "db (libpod-cc.scope)", others: "job (libpod-dd.scope)", before: tree{
			invocation + "libpod-cc.scope": "-> x", storage + "containers.json": pods,
			invocation + "libpod-dd.scope": "-> x", storage + "volatile-containers.json": `[{"id":"dd","names":["job"],"flags":{"Volatile":true}}]`}},
		{name: "libvirt", service: "libvirt-guests", lost: "my-vm", before: tree{
			invocation + `machine-qemu\x2d3\x2dmy\x2dvm.scope`: "-> x", "/var/lib/libvirt/qemu/my-vm.xml": "hunter2"}},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *machine) {
			unit := tt.service + ".service"
			h.Allow("fold")
			h.Answer("systemctl", "-P ExecStart show docker.service", scripttest.Print("{ path=dockerd ; argv[]=dockerd "+tt.flags+" ; pid=7 }"))
			h.Put(merged(tt.before, tree{"/etc/systemd/system/" + unit: "[Service]\n", invocation + unit: "-> first"}))
			functions := script("guests.sh", nil)
			if answer := h.Output(functions + "note_guests /run/note; say_guests /run/note"); answer != "" {
				t.Errorf("no scope has ended, but the host says %s", answer)
			}
			if strings.Contains(h.Read("/run/note"), secretOfGuests) {
				t.Error("the note has a secret")
			}

			h.Output("rm /run/systemd/units/*")
			h.Put(tt.after)
			reading := readGuests(t, h, functions+"say_guests /run/note; echo observed yes")
			lost, others := reading.Stopped()
			if guests.List(lost) != tt.lost || guests.List(others) != tt.others {
				t.Errorf("expected %q and %q, got %q and %q", tt.lost, tt.others, guests.List(lost), guests.List(others))
			}
			if down := reading.Now.StillDown(lost); !slices.Equal(down, lost) {
				t.Errorf("only %v is still down", down)
			}
		})
	}
}

func TestTheNoteOutlastsTheDeployer(t *testing.T) {
	const lasting = "/nix/var/deploy-ssh-guests-before.7"
	for name, c := range map[string]struct {
		after tree
		stays bool
	}{
		"the container keeps running": {nil, false},
		"it has stopped":              {tree{invocation + "docker-aa.scope": absent}, true},
		"it has started again":        {tree{invocation + "docker-aa.scope": "-> y"}, true},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *machine) {
			h.Put(tree{invocation + "docker-aa.scope": "-> x", "/run/current-system": "-> /old", "/old": folder, "/run/7": folder, "/nix/var": folder})
			functions := script("guests.sh", nil)
			h.Output(functions + "toplevel=new; note_guests /run/7/note")
			if mode := h.Mode(lasting).Perm(); mode != 0o600 {
				t.Errorf("the note has the mode %v", mode)
			}
			h.Put(c.after)
			reading := readGuests(t, h, functions+"drop_needless_note /run/7/note; say_guests /run/7/note; say_guest_notes; echo observed yes")
			if reading.Notes.Before("7").RunsAny() != c.stays || reading.Before.RunsAny() != c.stays {
				t.Fatalf("expected both lists: %t, got %+v", c.stays, reading)
			}
			if c.stays && (reading.Notes[0].System != "new" || reading.Notes[0].Previous != "/old" || reading.Notes[0].After == nil) {
				t.Errorf("got %+v", reading.Notes[0])
			}
		})
	}
}

func TestAStatusListsCrashLoops(t *testing.T) {
	const storage = "/var/lib/containers/storage/overlay-containers/containers.json"
	const restarting = `{"State":{"Restarting":true,"ExitCode":1},"Name":"/shop","RestartCount":11}`
	for want, files := range map[string]tree{
		"":                       {},
		"shop (docker-aa.scope)": {"/etc/systemd/system/docker.service": "[Service]\n", invocation + "docker.service": "-> 1", "/var/lib/docker/containers/aa/config.v2.json": restarting},
		"db (libpod-cc.scope)":   {storage: `[{"id":"cc","names":["db"]}]`},
	} {
		scripttest.Each(t, "with "+want, func(t *testing.T, h *machine) {
			h.Allow("fold")
			h.Answer("systemctl", "-P ExecStart show docker.service", "")
			h.Put(tree{"/etc/machine-id": "id\n", "/var/log/journal/id/system.journal": ""})
			h.Answer("journalctl", "*--since=-1min _PID=1 MESSAGE_ID=39f5*", scripttest.Print(strings.Repeat("libpod-cc.scope\nlibpod-conmon-cc.scope\n", 3)))
			h.Put(files)
			now := readGuests(t, h, WithContainers().String()+"\necho observed yes").Now
			if got := guests.List(now.Looping()); got != want || (now == nil) != (want == "") {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestWhatPodmansUnitStops(t *testing.T) {
	for command, want := range map[string]int{"stop --service --all": 1, "stop --all --filter restart-policy=always": 0} {
		scripttest.Each(t, command, func(t *testing.T, h *machine) {
			h.Allow("fold")
			h.Put(tree{
				"/var/lib/containers/storage": folder, invocation + "libpod-cc.scope": "-> x",
				"/etc/systemd/system/podman-restart.service": "ExecStart=podman start --all --filter should-start-on-boot=true\nExecStop=podman " + command + "\n",
			})
			now := readGuests(t, h, WithContainers().String()+"\necho observed yes").Now
			if stopped := now.StoppedBy([]string{"podman-restart.service"}, false); len(stopped) != want {
				t.Errorf("got %v", stopped)
			}
		})
	}
}

func TestAHostWithoutGuestsStartsNoProcess(t *testing.T) {
	scripttest.Each(t, "a session's scope", func(t *testing.T, h *machine) {
		h.Put(tree{invocation + "session-1.scope": "-> x", "/run/note": "runs invocation:docker-aa.scope x\n"})
		got := h.Run(script("guests.sh", nil) + "list_guests() { echo listed; }; note_guests /run/note; say_guests /run/note")
		if note := h.Read("/run/note"); got.Stdout != "" || note != "" {
			t.Errorf("expected nothing, got %q and the note %q", got.Stdout, note)
		}
	})
}

func TestWhichServicesRunCompose(t *testing.T) {
	const start = "/nix/store/a-unit-script-stack-start/bin/stack-start"
	for _, tt := range []struct {
		name, property, script string
		want                   bool
	}{
		{"by its command", "ExecStart={ argv[]=docker compose up -d ; }", "", true},
		{"by its script", "ExecStart={ path=" + start + " ; }", "set -e\n\ndocker compose up -d hunter2\n", true},
		{"another script", "ExecStart={ path=" + start + " ; }", "nginx\n", false},
		{"another command", "ExecStart={ argv[]=nginx ; }", "", false},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *machine) {
			h.Allow("fold")
			h.StandIn("uname", "echo Linux web")
			h.Answer("systemctl", "-P ExecStart *", "", "* -- stack.service", scripttest.Print(tt.property, "Environment=A=hunter2", "Id=stack.service"))
			h.Put(tree{
				start: tt.script, "/etc/systemd/system/docker.service": "[Service]\n",
				"/var/lib/docker/containers/bb/config.v2.json": dockerConfig("web", "3", `"com.docker.compose.oneoff":"False"`),
			})
			reading := readGuests(t, h, Guests([]string{"stack.service"}))
			for _, line := range []string{"runs invocation:stack.service 1", "runs invocation:docker-aa.scope x", "docker-root /var/lib/docker/containers"} {
				reading.Before = reading.Before.With(line)
			}
			if lost, _ := reading.Stopped(); (len(lost) > 0) != tt.want {
				t.Errorf("expected it to count: %t, got %v", tt.want, lost)
			}
		})
	}
}

func TestDockersRestartPolicy(t *testing.T) {
	const data = "/var/lib/docker/containers/aa/"
	for policy, isLost := range map[string]bool{"always": true, "unless-stopped": true, "on-failure": false, "no": false} {
		scripttest.Each(t, policy, func(t *testing.T, h *machine) {
			h.Allow("fold")
			h.Answer("systemctl", "-P ExecStart show docker.service", scripttest.Print("{ path=dockerd ; argv[]=dockerd ; pid=7 }"))
			h.Put(tree{
				"/etc/systemd/system/docker.service": "[Service]\n", invocation + "docker.service": "-> first", invocation + "docker-aa.scope": "-> x",
				data + "config.v2.json":  dockerConfig("shop", "0", ""),
				data + "hostconfig.json": `{"RestartPolicy":{"Name":"` + policy + `","MaximumRetryCount":0},"AutoRemove":false}`,
			})
			list := script("guests.sh", nil) + "list_guests | sed 's/^/guest /'; echo observed yes"
			before := readGuests(t, h, list).Now
			h.Output("rm " + invocation + "docker-aa.scope")
			lost, others := guests.Reboot{Before: before, Now: readGuests(t, h, list).Now}.Stopped()
			if got := guests.List(slices.Concat(lost, others)); got != "shop (docker-aa.scope)" || (len(lost) > 0) != isLost {
				t.Errorf("expected the shop to be lost: %t, got %v and %v", isLost, lost, others)
			}
		})
	}
}
