package facts

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestReadingReplacedPackages(t *testing.T) {
	closure := func(names ...string) string { return scripttest.Print(store + strings.Join(names, "\n"+store)) }
	const none = `{"services":[]}`
	vault := func(name, loaded, installed string) string {
		return `{"services":[{"unit":"vault.service","packages":[{"name":"` + name + `","loaded":"` + loaded + `","installed":["` + installed + `"]}]}]}`
	}
	for _, tt := range []struct {
		name   string
		loaded []string
		want   string
	}{
		{"the system's own", []string{store + "openssl-3.0.2"}, none},
		{"two outputs of an older version", []string{store + "openssl-3.0.1", store + "openssl-3.0.1-bin"}, vault("openssl", "3.0.1", "3.0.2")},
		{"a fix that keeps the version", []string{strings.ReplaceAll(store, "0", "1") + "openssl-3.0.2"}, vault("openssl", "3.0.2", "3.0.2")},
		{"a package that nothing has replaced", []string{store + "openssl-python-1.0", store + "hwdb.bin"}, none},
		{"a profile's own", []string{store + "app-2", store + "openssl-1.1"}, none},
		{"one that a profile has replaced", []string{store + "app-1"}, vault("app", "1", "2")},
		{"only the boot default has it", []string{store + "openssl-3.0.0"}, vault("openssl", "3.0.0", "3.0.2")},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(scripttest.Files{
				"/run/current-system": scripttest.Folder, "/proc/self": scripttest.Folder, "/proc/10/cgroup": "0::/system.slice/vault.service\n",
				"/proc/10/maps":                    "7f00-7f01 r-xp 0 00:1f 12 " + strings.Join(tt.loaded, "/lib/a.so\n7f00-7f01 r--p 0 00:1f 12 ") + "/lib/b.so (deleted)\n",
				"/nix/var/nix/profiles/app-1-link": "", "/nix/var/nix/profiles/app": "", "/nix/var/nix/profiles/system-1-link": "", "/nix/var/nix/profiles/system": "",
			})
			h.StandIn("id", "echo 0")
			h.StandIn("systemctl", "echo Id=vault.service")
			h.Answer("nix-store", "--query --requisites /run/current-system", closure("openssl-3.0.2", "openssl-3.0.2-bin", "hwdb.bin"),
				"--query --requisites */app", closure("app-2", "openssl-1.1"), "--query --requisites */system", closure("openssl-3.0.0"))
			found, err := ReadReplaced([]byte(h.Output(ReplacedScript())), false)
			if got, _ := json.Marshal(found); err != nil || string(got) != tt.want {
				t.Errorf("got %s and the error %v\nwant %s", got, err, tt.want)
			}
		})
	}
	scripttest.Each(t, "what can't be read is no good news", func(t *testing.T, h *scripttest.Host) {
		h.Put(scripttest.Files{"/proc/self": scripttest.Folder, "/proc/10/maps": "", "/nix/var/nix/profiles/app-1-link": "", "/nix/var/nix/profiles/app": ""})
		h.Output("chmod 0 /proc/10/maps")
		h.StandIn("id", "echo 0")
		h.StandIn("systemctl", "exit 1")
		h.StandIn("nix-store", "exit 1")
		found, err := ReadReplaced([]byte(h.Output(ReplacedScript())), false)
		if err != nil || !slices.Equal(found.Unread, []string{"the profile /nix/var/nix/profiles/app", "some processes"}) {
			t.Errorf("got %+v and the error %v", found, err)
		}
		h.Mkdir("/run/current-system")
		if got := h.Run(ReplacedScript()); got.Status == 0 {
			t.Errorf("a system that Nix can't list gave %+v", got)
		}
	})
}

func TestWhichUnitsAreListedAndRestarted(t *testing.T) {
	const hidden, verboseOnly, listed, restarted = 0, 1, 2, 3
	const app, job = "/system.slice/app.service", "\n\nId=dump.service\nTriggeredBy=dump.timer\n"
	for _, tt := range []struct {
		cgroup, properties string
		want               int
	}{
		{app, "", restarted},
		{app + "/worker", "", restarted},
		{app, "TriggeredBy=app.timer\nRestart=always", restarted},
		{app, "RequiredBy=dump.service" + job + "SubState=dead", restarted},
		{app, "RequiredBy=app.target\n\nId=app.target\nRequiredBy=dump.service app.service" + job + "SubState=running", listed},
		{app, "RequiredBy=display-manager.service", listed},
		{app, "TriggeredBy=app.timer", listed},
		{app, "ActiveState=activating", listed},
		{app, "Transient=yes", listed},
		{app, "RefuseManualStop=yes", listed},
		{"/system.slice/undescribed.service", "", listed},
		{"/machine.slice/container@db.service/payload" + app, "", listed},
		{"/user.slice/user@1000.service/app.slice/app.service", "", listed},
		{"/user.slice/user-1000.slice/session-3.scope", "", verboseOnly},
		{"/user.slice/user@1000.service/init.scope", "", verboseOnly},
		{"/user.slice/user@1000.service/session.slice/dbus.service", "", verboseOnly},
		{"/system.slice/systemd-logind.service", "", verboseOnly},
		{"/system.slice/dbus-broker.service", "", verboseOnly},
		{"/system.slice/system-getty.slice/serial-getty@ttyS0.service", "", verboseOnly},
		{"/system.slice/docker-" + strings.Repeat("a", 64) + ".scope" + app, "", hidden},
		{"/init.scope", "", hidden},
		{"/", "", hidden},
	} {
		output := "uid 0\x00system " + store + "zlib-2\x00loaded " + store + "zlib-1 " + tt.cgroup + "\x00units Id=app.service\n" + tt.properties + "\x00"
		plain, err := ReadReplaced([]byte(output), false)
		verbose, _ := ReadReplaced([]byte(output), true)
		if got := len(verbose.Services) + len(plain.Services) + len(verbose.Restartable()); err != nil || got != tt.want {
			t.Errorf("%s with %q: got %+v and the error %v", tt.cgroup, tt.properties, verbose, err)
		}
	}
}

func TestOnlyTheVerbReadsPackageWithoutAName(t *testing.T) {
	if (Wanted{Name: "package"}).Check(nil) != nil || Check(nil, "package", nil) == nil {
		t.Error("the verb facts must accept it, and the check of a step must not")
	}
}
