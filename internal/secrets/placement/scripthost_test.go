package placement

import (
	"context"
	"io"
	"os"
	"path"
	"strconv"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

type (
	tree  = scripttest.Files
	units = scripttest.Units
)

const absent = scripttest.Absent

// scriptHost runs this package's scripts in a folder. It runs the system /nix/store/old, and has the user app and the group web.
// Its chown does nothing.
type scriptHost struct {
	*scripttest.Host
	t *testing.T
	// prelude goes in front of each script.
	prelude string
}

func onHosts(t *testing.T, name string, test func(t *testing.T, h *scriptHost)) {
	scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
		h.Put(tree{"/run/current-system": "-> /nix/store/old", "/nix/store/old": scripttest.Folder, "/etc/machine-id": "id\n"})
		h.Answer("getent", "passwd app", ":", "group web", ":", "* later", "[ -e /etc/later ]")
		h.StandIn("chown", "")
		h.SetUnits(units{"multi-user.target": "", "app.service": ""})
		test(t, &scriptHost{Host: h, t: t})
	})
}

func (h *scriptHost) Patience() time.Duration { return 0 }

func (h *scriptHost) Run(_ context.Context, script remote.Script) error {
	if script.Input != nil {
		input, err := io.ReadAll(script.Input)
		h.must(err)
		h.Stdin = string(input)
	}
	// Our files have other paths for a user who isn't root.
	const asRoot = `id() { if [ "$PWD/run" -ef /run ]; then echo 0; else command id "$@"; fi; }` + "\n"
	result := h.Host.Run(asRoot + h.prelude + "\n" + script.Text)
	if result.Status != 0 {
		return &remote.ExitError{Status: result.Status, Words: result.Stderr}
	}
	_, err := io.WriteString(script.Output, result.Stdout)
	return err
}

func (h *scriptHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// secret belongs to the user of the scripts, has the mode of the host's other files, and is used by app.service.
// A name with a slash is a path outside the folder.
func (h *scriptHost) secret(name, text string) file {
	f := file{name: path.Base(name), text: text, owner: strconv.Itoa(h.UID), group: strconv.Itoa(h.GID), mode: "644", units: []string{"app.service"}}
	if path.IsAbs(name) {
		f.path = name
	}
	return f
}

func setOf(files ...file) *Set { return &Set{salt: "salt", files: files} }

func (h *scriptHost) place(files ...file) error {
	s := setOf(files...)
	return s.Place(h.t.Context(), h, s.Due(nil, true), "")
}

// put makes the folder of secrets, and files. As in expect, relative paths are in that folder.
func (h *scriptHost) put(files tree) {
	h.Mkdir(Folder)
	h.must(os.Chmod(h.Path(Folder), 0o711))
	h.Put(inFolder(files))
}

func (h *scriptHost) expect(files tree) {
	h.t.Helper()
	h.Expect(inFolder(files))
}

// inode returns the line by which the notes name a file in the folder.
func (h *scriptHost) inode(name string) string { return h.Output("stat -c %i " + Folder + "/" + name) }

func inFolder(files tree) tree {
	all := tree{}
	for name, content := range files {
		if !path.IsAbs(name) {
			name = Folder + "/" + name
		}
		all[name] = content
	}
	return all
}
