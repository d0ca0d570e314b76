package command

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// Root runs no program from the folders of the user that it becomes.
func TestBecomeTrustsNoUser(t *testing.T) {
	tooltest.Need(t, "timeout", "setpriv")
	if os.Getuid() != 0 {
		t.Skip("only root can become somebody else")
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-e", "-c", functions+`
bin=$PWD/.nix-profile/bin
mkdir -p "$bin"
for name in timeout setpriv id; do
    printf '#!/bin/sh\necho "$0 ran"\n' >"$bin/$name"
    chmod +x "$bin/$name"
done
getent() { echo "alice:x:65534:65534::$PWD:/bin/sh"; } # setpriv wants a uid that exists: that of nobody
(become 5 alice '' sh -c 'grep ^Uid: /proc/self/status')
`)
	cmd.Dir = t.TempDir()
	out, err := cmd.CombinedOutput()
	if got := strings.Join(strings.Fields(string(out)), " "); err != nil || got != "Uid: 65534 65534 65534 65534" {
		t.Errorf("%v, printed %s", err, out)
	}
}

// A user who can exchange their home must not start in a folder that only root can reach.
func TestBecomeEntersTheHomeAsTheUser(t *testing.T) {
	tooltest.Need(t, "timeout", "setpriv")
	if os.Getuid() != 0 {
		t.Skip("only root can become somebody else")
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-e", "-c", functions+`
mkdir -m 700 closed && mkdir -m 755 closed/open
getent() { echo "alice:x:65534:65534::$home:/bin/sh"; }
for home in "$PWD/closed/open" /usr; do (become 5 alice '' readlink /proc/self/cwd); done
`)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != "/\n/usr\n" {
		t.Errorf("%v, started in %q; want / and /usr", err, out)
	}
}

// With the tools of a Mac, root becomes a user for good, and a user stays who they are.
func TestBecomeWithoutLinuxTools(t *testing.T) {
	tooltest.Need(t, "perl")
	if os.Getuid() != 0 {
		t.Skip("only root can become somebody else")
	}
	tools, err := os.MkdirTemp("/tmp", "tools") // others can't enter the test's own folder
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(tools) }()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `
chmod 755 "$1" && ln -s "$(command -v perl)" "$(command -v id)" "$1" && PATH=$1 && eval "$2"
(become 5 nobody '' /bin/sh -c 'id -un; id -run; [ "$(id -G)" = "$(id -G nobody)" ] && echo groups; echo "${XDG_STATE_HOME-none}"')
(become 5 nobody '' /bin/sh -c "$2"'(become 5 "" "" id -un); (become 5 nobody "" id -un); (become 5 root "" id -un); echo $?')
`, "sh", tools, functions)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME=/root/state")
	want := "nobody\nnobody\ngroups\nnone\nnobody\nnobody\nwithout root, no command can run as root; log in as root, or set elevate for the node\n126\n"
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
		t.Errorf("%v, printed %q; want %q", err, out, want)
	}
}

var functions = Scripts.Program("become.sh", nil).Then(Scripts.Program("verified.sh", nil)).String()
