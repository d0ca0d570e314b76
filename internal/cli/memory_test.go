package cli

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// diskTools stands in for the programs of macOS.
type diskTools struct {
	device, fails string
	calls         []string
}

func (d *diskTools) Run(ctx context.Context, c child.Command) (child.Result, error) {
	call := filepath.Base(c.Name) + " " + strings.Join(c.Args, " ")
	d.calls = append(d.calls, call)
	if d.fails != "" && strings.HasPrefix(call, d.fails) {
		return child.Result{}, errors.New("refused")
	}
	return child.Result{Stdout: []byte(d.device)}, ctx.Err()
}

func TestRAMDisk(t *testing.T) {
	const (
		disk   = "/dev/disk4     \t     \t\n"
		attach = "hdiutil attach -nomount ram://32768"
		format = attach + ", newfs_hfs -M 700 /dev/disk4"
		mount  = format + ", mount -t hfs -o nobrowse /dev/disk4 /edit"
		detach = ", hdiutil detach -force /dev/disk4"
	)
	for _, tt := range []struct{ device, fails, calls, says string }{
		{disk, "", mount + detach, ""},
		{disk, "hdiutil attach", attach, "on disk"},
		{"/dev/disk4\n/dev/disk4s1\n", "", attach, "on disk"},
		{disk, "newfs_hfs", format + detach, "on disk"},
		{disk, "mount", mount + detach, "on disk"},
		{disk, "hdiutil detach", mount + detach, "remove it with: hdiutil detach -force /dev/disk4"},
	} {
		var said bytes.Buffer
		tools := &diskTools{device: tt.device, fails: tt.fails}
		ctx, interrupt := context.WithCancel(t.Context())
		eject := onRAMDisk(ctx, Process{Stderr: &said}, tools, "/edit")
		interrupt()
		eject()
		if got := strings.Join(tools.calls, ", "); got != tt.calls || !strings.Contains(said.String(), tt.says) || (tt.says == "") != (said.Len() == 0) {
			t.Errorf("%+v: ran %s, and said %q", tt, got, &said)
		}
	}
}
