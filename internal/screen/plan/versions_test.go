package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// updateWithNewPackage is an update of nixpkgs that also installs a package with many programs.
func updateWithNewPackage(name string) report.Planned {
	n := oneEdit(name, 8)
	for pkg := range strings.FieldsSeq("acl audit bash chrony coreutils curl dbus dhcpcd gawk glibc gnupg iproute2 kmod less libcap linux logrotate " +
		"mariadb-server nano nginx nix openssh openssl perl php redis sqlite sudo systemd util-linux xz zstd") {
		n.Packages.Changed = append(n.Packages.Changed, packages.Change{Name: pkg, Before: []string{"1.0"}, After: []string{"1.1"}})
	}
	n.Packages.Added = []packages.Change{{Name: "toolbox", After: []string{"3.2"}}}
	for i := range 60 {
		n.Files.Items = append(n.Files.Items, files.Item{Kind: files.Command, Name: fmt.Sprint("tool", i), State: files.Added})
	}
	n.Files.Items = append(n.Files.Items, files.Item{Kind: files.Command, Name: "zcmp", State: files.Removed})
	for unit := range strings.FieldsSeq("audit chronyd dhcpcd kmod-static-nodes logrotate-checkconf mysql network-setup nginx nix-daemon nscd " +
		"phpfpm-shop redis-shop resolvconf sshd systemd-journald systemd-oomd systemd-sysctl systemd-timesyncd systemd-udevd vaultwarden") {
		n.Predicted.Restart = append(n.Predicted.Restart, unit+".service")
	}
	n.Upgrades = []upgrade.Upgrade{{Service: "mysql", Program: "mariadb-server", Before: "1.0", After: "1.1"}}
	return n
}

func TestAnUpdateGivesItsRoomToVersions(t *testing.T) {
	n := updateWithNewPackage("web")
	screentest.Golden(t, "testdata/plan-update-prompt.txt", []byte(onTerminal(Form{Prompt: true}, n)))
	if all := onTerminal(Form{All: true}, n); !strings.Contains(all, "tool59 added") {
		t.Errorf("-v lacks a program:\n%s", all)
	}
}

// A host that shares most of an update with others still shows the version of its own service, however short the form is.
func TestShortFormsKeepTheVersionsOfServices(t *testing.T) {
	text := onTerminal(Form{Prompt: true}, updatedFleet()...)
	for _, want := range []string{"nginx 1.28.0 → 1.28.1", "postgresql 17.5 → 17.6"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q:\n%s", want, text)
		}
	}
}

func TestEachVersionIsNamedOnce(t *testing.T) {
	for _, tt := range []struct{ before, after, want string }{
		{"1", "2", "x 1 → 2"},
		{"", "1 2", "x 1, 2"},
		{"1", "", "x 1"},
		{"1 2", "1 3", "x 2 → 3"},
		{"1", "1 2", "x 2 added (1 stays)"},
		{"1 2", "2", "x 1 removed (2 stays)"},
	} {
		if got := packageWords(packages.Change{Name: "x", Before: strings.Fields(tt.before), After: strings.Fields(tt.after)}); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}
