package hostkeys

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/tempdir"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// Rescue brings the keys of the temporary folders to the state directory, so that a reboot doesn't make their hosts
// new ones. Where that fails, they stay and count as before.
func Rescue(o Origin) {
	o = o.checked()
	states := o.states()
	lasting := slices.IndexFunc(states, func(path string) bool { state := inspect(path); return state == Writable || state == Free })
	for _, file := range o.temporary() {
		if lasting >= 0 && o.inspect(file) == Writable {
			// Only the last state directory is read whatever the variables say. For other runs the file must stay.
			_ = move(file, states[lasting], lasting < len(states)-1)
		}
	}
}

// move adds the lines of one file that another lacks, and removes the first unless it is to be kept.
func move(from, to string, keep bool) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	// Who looks for keys during a move might find them in neither file. Only we can open this one, and hold it for a moment.
	if err := unix.Flock(int(source.Fd()), unix.LOCK_EX); err != nil { // #nosec G115 -- a descriptor is C's int
		return err
	}
	text, err := inputfile.Read(from, input.SSHFile)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(to), 0o700)
	}
	if err != nil {
		return err
	}
	had, err := read(to)
	if err != nil {
		return err
	}
	there := strings.Split(input.Lines(had), "\n")
	missing := slices.DeleteFunc(strings.Split(input.Lines(string(text)), "\n"), func(line string) bool { return line == "" || slices.Contains(there, line) })
	if len(missing) > 0 {
		err = AppendLines(to, missing)
	}
	if err != nil || keep {
		return err
	}
	return os.Remove(from)
}

// AppendLines returns when the lines are on the disk.
func AppendLines(path string, lines []string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if err = EndLine(path); err == nil {
		_, err = file.WriteString(strings.Join(lines, "\n") + "\n")
	}
	return errors.Join(err, file.Sync(), file.Close())
}

// checked leaves out a home that is not there, such as /nonexistent, which root could make.
func (o Origin) checked() Origin {
	if !exists(o.Home) {
		o.Home = ""
	}
	return o
}

// inspect also distrusts a temporary folder that others can change.
func (o Origin) inspect(path string) FileState {
	if base := filepath.Dir(filepath.Dir(path)); slices.Contains(o.temporary(), path) && tempdir.Check(base) != nil {
		return Untrusted
	}
	return inspect(path)
}
