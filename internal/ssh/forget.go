package ssh

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// forget says how to remove a host's keys from all files: a command for each file, or a
// sentence if no command can do it.
func (c *Client) forget(ctx context.Context, entries []hostkeys.Entry, name string) []string {
	files := lists.Distinct(lists.Map(entries, func(e hostkeys.Entry) string { return e.File }))
	return lists.Map(files, func(file string) string {
		return c.forgetIn(ctx, file, lists.Filter(entries, func(e hostkeys.Entry) bool { return e.File == file }), name)
	})
}

func (c *Client) forgetIn(ctx context.Context, file string, entries []hostkeys.Entry, name string) string {
	// ssh-keygen and sed put a new file in the old one's place, so a link must not be it.
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
	as := ""
	switch hostkeys.Editable(file) {
	case hostkeys.ByRoot:
		as = "sudo "
	case hostkeys.ByNobody:
		return fmt.Sprintf("%s can't be written: change it where it comes from (on NixOS, programs.ssh.knownHosts), or pin the new key in the node's hostKey", file)
	}
	if c.removes(ctx, file, name) {
		return as + "ssh-keygen -f " + shell.Quote(file) + " -R " + shell.Quote(name)
	}
	// The file has a line that ssh-keygen can't read.
	commands := lists.Map(entries, func(e hostkeys.Entry) string { return fmt.Sprintf("%dd", e.Line) })
	return as + "sed -i.old " + shell.Quote(strings.Join(commands, ";")) + " " + shell.Quote(file)
}

// settle says how to end a dispute, if the host shows our key. Adding that key to the user's file is no way: the expected
// one would then count, too, and may be a stranger's.
func (c *Client) settle(ctx context.Context, host *checked, expected []hostkeys.Entry) string {
	advice := "if the host's /etc/ssh has the shown key, pin it"
	stays := func(e hostkeys.Entry) bool { // ssh-keygen removes all keys of a name from a file, so also the shown one
		return e.Shared() || e.File == byCommand || slices.ContainsFunc(host.disputed, func(ours hostkeys.Entry) bool { return ours.File == e.File })
	}
	if !slices.ContainsFunc(expected, stays) {
		advice += ", or remove the other:\n  " + strings.Join(c.forget(ctx, expected, host.knownAs), "\n  ")
	}
	return advice + "\nif not, another machine is answering; remove the shown key:\n  " + strings.Join(c.forget(ctx, host.disputed, host.knownAs), "\n  ")
}

// keepShared is the advice where [Client.forget] would remove a line that is [hostkeys.Entry.Shared].
const keepShared = "other hosts rely on such a line, so keep it\nif this one was reinstalled, give it its key or a certificate again,\nor pin the new key in a node's hostKey"

// removes tries on a copy whether ssh-keygen removes all that a file has for a name.
func (c *Client) removes(ctx context.Context, file, name string) bool {
	text, err := inputfile.Read(file, input.SSHFile)
	if err != nil {
		return false
	}
	dir, err := os.MkdirTemp(c.Dir.Path, "r")
	if err != nil {
		return false
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeoutCause(ctx, askTimeout, fmt.Errorf("no answer within %v", askTimeout))
	defer cancel()
	trial, err := (&RunDir{Path: dir}).Write("trial", string(text))
	if err != nil {
		return false
	}
	if _, err := c.Local.Run(ctx, child.Command{Name: "ssh-keygen", Args: []string{"-f", trial, "-R", name}}); err != nil {
		return false
	}
	left, err := hostkeys.LookUp(ctx, c.Local, trial, name)
	return err == nil && !slices.ContainsFunc(left, hostkeys.Entry.Trusts)
}
