package probe

import (
	"strings"
	"testing"
)

func TestStoppedGuests(t *testing.T) {
	const (
		old, other = "docker-aaaaaaaaaaaa01.scope", "docker-bbbbbbbbbbbb02.scope"
		guest      = `machine-qemu\x2d3\x2dmy\x2dvm.scope`
		docker     = "docker.service"
		data       = "/var/lib/docker/containers/"
		oldConfig  = data + "aaaaaaaaaaaa01/config.v2.json"
		newConfig  = data + "bbbbbbbbbbbb02/config.v2.json"
		podman     = "/var/lib/containers/storage/overlay-containers/containers.json"
		lost       = "lost-guest shop (docker-aaaaaaaaaaaa)"
	)
	// change has a scope and its engine before the activation, and the running units after it.
	change := func(scope, engine string, now ...string) tree {
		return tree{
			"/run/before": invocation + scope + "\n" + engine + " ActiveState=active InvocationID=first\n",
			"/run/now":    "invocation:" + strings.Join(now, "\ninvocation:") + "\n",

			"/etc/systemd/system/" + engine: "[Service]\n",
		}
	}
	restarted := func(scopes ...string) tree { return change(old, docker, append(scopes, docker+" second")...) }
	named := func(name string) string {
		return `{"Mounts":{"Name":"volume"},"Name":"/` + name + `","HasBeenManuallyStopped":false}`
	}
	shop := tree{oldConfig: named("shop")}
	exited := func(code string) tree {
		return tree{data + "cccccccccccc03/config.v2.json": `{"State":{"ExitCode":` + code +
			`,"Health":null},"Labels":{"com.docker.compose.oneoff":"False"},"Name":"/shop"}`}
	}
	// stack leaves Docker alone. Its service has a text, and this id after the activation.
	stack := func(text, id string) tree {
		files := merged(exited("1"), change(old, docker, docker+" first", "stack.service "+id), tree{"/etc/systemd/system/stack.service": text})
		files["/run/before"] += "stack.service ActiveState=active InvocationID=first\n"
		return files
	}
	const up, script = "ExecStart=docker compose up -d\n", "/nix/store/a-unit-script-stack-start/bin/stack-start"
	const since, removed = "echo " + data + "aaaaaaaaaaaa01 >>/run/before; ", "removed-guest docker-aaaaaaaaaaaa"
	const await = `mkdir -p /run/systemd/units; await_guests /run/before >/dev/null; echo ${rested:+waited} $guest_facts`
	const ask = "stopped_guests /nix/store/old /run/before /run/now"
	check(t, "guests.sh", example{files: restarted(), call: ask}, []example{
		{name: "stays down", files: shop, want: lost},
		{name: "is back", files: merged(shop, restarted(old))},
		{name: "its engine stays down too", files: merged(shop, change(old, docker, "x")), want: lost},
		{name: "its engine has not restarted", files: merged(shop, change(old, docker, docker+" first"))},
		{name: "or was not running", files: merged(shop, tree{"/run/before": invocation + old + "\n" + docker + " ActiveState=inactive\n"})},
		{name: "restarted for a secret", files: merged(shop, tree{"/run/before": invocation + old + "\n" + docker + " active first\n"}), want: lost},
		{name: "its engine is removed", files: shop, call: "rm /etc/systemd/system/docker.service; " + ask},
		{name: "another one is new", files: merged(shop, restarted(other), tree{newConfig: named("wiki")}), want: lost},
		{name: "made again", files: merged(restarted(other), tree{newConfig: named("shop")})},
		{name: "a task of a swarm", files: merged(restarted(other), tree{
			oldConfig: named("shop.1." + strings.Repeat("a", 25)), newConfig: named("shop.1." + strings.Repeat("b", 25))})},
		{name: "removed", files: tree{data + "other": folder}, want: "removed-guest docker-aaaaaaaaaaaa"},
		{name: "made again by compose, and failed", files: exited("1"), call: since + ask, want: "lost-guest shop (docker-cccccccccccc); " + removed},
		{name: "by a service that has restarted", files: stack(up, "second"), call: since + ask, want: "lost-guest shop (docker-cccccccccccc)"},
		{name: "or by its script", files: merged(stack("ExecStart="+script+"\nType=oneshot\n", "second"), tree{script: "docker compose up -d\n"}),
			call: since + ask, want: "lost-guest shop (docker-cccccccccccc)"},
		{name: "not by a job of CI beside that service", files: stack(up, "first"), call: since + ask},
		{name: "or beside the restart of another one", files: stack("ExecStart=nginx\n", "second"), call: since + ask},
		{name: "a job of compose has ended well", files: exited("0"), call: since + ask, want: removed},
		{name: "or failed before the deploy", files: exited("1"), call: "echo " + data + "cccccccccccc03 >>/run/before; " + ask, want: removed},
		{name: "or at an unknown time", files: exited("1"), call: ask, want: removed},
		{name: "or failed while all others are back", files: merged(exited("1"), restarted(other), tree{newConfig: named("wiki")}), call: since + ask},
		{name: "not removed yet", files: merged(shop, tree{data + "aaaaaaaaaaaa01/hostconfig.json": `{"AutoRemove":true}`}), want: "removed-guest shop (docker-aaaaaaaaaaaa)"},
		{name: "stopped by its service", files: tree{oldConfig: `{"Name":"/shop","HasBeenManuallyStopped":true}`}, want: "removed-guest shop (docker-aaaaaaaaaaaa)"},
		{name: "stopped by a daemon that has lost live-restore", want: lost, files: tree{
			oldConfig: `{"Name":"/shop","HasBeenManuallyStopped":true}`, "/nix/store/old/etc/docker/daemon.json": `{"live-restore": true}`}},
		{name: "in another data folder", want: lost, files: tree{
			"/nix/store/old/etc/systemd/system/docker.service.d/a.conf": "ExecStart=dockerd \\\n --config-file=/nix/store/daemon.json \\\n",
			"/nix/store/daemon.json":                                    "{\n  \"data-root\": \"/srv/d\"\n}\n", "/srv/d/containers/aaaaaaaaaaaa01/config.v2.json": named("shop"), data + "other": folder}},
		{name: "without the engine's data", want: "lost-guest docker-aaaaaaaaaaaa"},
		{name: "and back under a new id", files: restarted(other)},
		{name: "podman", files: merged(change("libpod-cc.scope", "podman-restart.service", "libpod-conmon-dd.scope"), tree{podman: `[{"id":"cc","names":["db"]}]`}),
			want: "lost-guest db (libpod-cc.scope)"},
		{name: "podman has removed it", files: merged(change("libpod-cc.scope", "podman.service", "x"), tree{podman: "[]"}), want: "removed-guest libpod-cc.scope"},
		{name: "a guest", files: change(guest, "libvirt-guests.service", `machine-qemu\x2d4\x2dother.scope`), want: "lost-guest my-vm"},
		{name: "back under a new number", files: change(guest, "libvirt-guests.service", `machine-qemu\x2d4\x2dmy\x2dvm.scope`)},
		{name: "another engine has restarted", files: change(guest, docker, "x")},
		{name: "a scope has ended", call: "has_lost_scope /run/before && echo yes", want: "yes"},
		{name: "none has", files: tree{invocation + old: "-> id"}, call: "has_lost_scope /run/before && echo yes"},
		{name: "comes back late", files: shop, prepare: func(h *machine) { h.At(uptime+4, "ln -s id "+invocation+old) }, call: await, want: "waited"},
		{name: "or never", files: shop, call: await, want: "waited " + lost},
	})
}

func TestForecastOfGuests(t *testing.T) {
	const unit = "/nix/store/new/etc/systemd/system/docker.service"
	ask := func(endsLiveRestore bool) string {
		return "(" + Guests([]string{"docker.service"}, endsLiveRestore) + ") | grep guest"
	}
	check(t, "say.sh", example{call: ask(false), prepare: func(h *machine) { h.StandIn("uname", "echo Linux web") }, files: tree{
		"/run/current-system": "-> /nix/store/new", unit: "ExecStart=dockerd --config-file=/nix/store/daemon.json\n", "/etc/systemd/system/docker.service": "-> " + unit,
		invocation + "docker-aa.scope": "-> id", invocation + "libpod-bb.scope": "-> id", "/var/lib/docker/containers/aa/config.v2.json": `{"Name":"/shop"}`,
	}}, []example{
		{name: "Docker stops its containers", files: tree{"/nix/store/daemon.json": `{"live-restore": false}`}, want: "lost-guest shop (docker-aa.scope)"},
		{name: "not with live-restore", files: tree{"/nix/store/daemon.json": `{"live-restore": true}`}},
		{name: "unless that ends", files: tree{"/nix/store/daemon.json": `{"live-restore": true}`}, call: ask(true), want: "lost-guest shop (docker-aa.scope)"},
	})
}
