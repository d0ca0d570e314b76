package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/deploy-ssh/deploy-ssh/internal/elevate"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/secret"
	"github.com/deploy-ssh/deploy-ssh/internal/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/vault"
)

// passwordFlags say where the passwords for becoming root come from that have no source in the map.
type passwordFlags struct {
	// needed says that the run becomes root on hosts. Any other one reads no password.
	needed bool
	ask    bool
	file   string
	fd     string
	// command is that of the environment.
	command string
}

func (f *passwordFlags) add(flags *pflag.FlagSet) {
	f.needed = true
	flags.BoolVar(&f.ask, "ask-password", false, "ask on the terminal for the passwords that sudo, doas, su or run0 need, before the first host is contacted")
	flags.StringVar(&f.file, "password-file", "", "read the password for sudo, doas, su or run0 from `FILE`")
	flags.StringVar(&f.fd, "password-fd", "", "read that password from the open file descriptor `N`; 0 is standard input")
}

// check must run before the first child starts, which would inherit the descriptor.
func (f *passwordFlags) check(p Process) (err error) {
	if f.ask && f.file+f.fd != "" || f.file != "" && f.fd != "" {
		return usageError{errors.New("choose one of --ask-password, --password-file and --password-fd")}
	}
	if f.file != "" {
		f.file, err = filepath.Abs(p.path(f.file))
	}
	if f.fd != "" {
		fd, err := strconv.Atoi(f.fd)
		if err != nil || fd == unix.Stdout || fd == unix.Stderr || !inherited(fd) {
			// The value stays out of the error: it may be the password itself.
			return usageError{errors.New("--password-fd: wanted the number of a descriptor that is open for reading, as in --password-fd 3 3<FILE")}
		}
		if term.IsTerminal(fd) {
			return usageError{errors.New("--password-fd: a terminal would show the password; use --ask-password")}
		}
		unix.CloseOnExec(fd)
		f.file, f.fd = vault.Descriptors+strconv.Itoa(fd), ""
	}
	return err
}

// inherited reports whether the program was started with a descriptor. Go's own ones are closed on exec.
func inherited(fd int) bool {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC == 0
}

func elevates(n nodemap.Node) bool { return len(n.Elevate) > 0 }

// elevate reads the passwords of the nodes, and adds to their identities how they become root.
func (f *passwordFlags) elevate(ctx context.Context, p Process, nodes []nodemap.Node, identities map[string]*ssh.Identity) error {
	if !f.needed {
		return nil
	}
	var logins []vault.Login
	for _, n := range nodes {
		if id := identities[n.Name]; id != nil && elevates(n) {
			logins = append(logins, vault.Login{Node: n.Name, User: id.Effective.Get("user"), Elevate: n.Elevate})
		}
	}
	if err := buildSources(ctx, p, nodes, nodemap.Node.PasswordNeeds); err != nil {
		return err
	}
	passwords, err := vault.Passwords(ctx, p.local(), logins, f.operator())
	if err != nil {
		return err
	}
	var all []secret.Secret
	for _, l := range logins {
		identities[l.Node].Settings.Remote.Elevator = elevate.New(l.Elevate, l.User, passwords[l.Node])
		all = append(all, passwords[l.Node]...)
	}
	p.hidden.add(slices.DeleteFunc(all, secret.Secret.IsZero), nodes)
	return nil
}

// noteUnused says so if a flag gives a password that no node can use.
func (f *passwordFlags) noteUnused(p Process, nodes []nodemap.Node) {
	if (f.ask || f.file != "") && !slices.ContainsFunc(nodes, elevates) {
		say(p.Stderr, `note: no password is read, because no selected node has elevate = "sudo" or the like`)
	}
}

func (f *passwordFlags) operator() vault.Operator {
	switch {
	case f.ask:
		return vault.Operator{Ask: askPassword}
	case f.file != "":
		return vault.Operator{File: f.file}
	}
	return vault.Operator{Command: f.command}
}

// askPassword asks on the terminal, so that standard input and output may be pipes.
func askPassword(ctx context.Context, question string) (secret.Secret, error) {
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return secret.Secret{}, fmt.Errorf("there is no terminal; use --password-file, --password-fd or %s", settings.KeyPasswordCommand)
	}
	defer func() { _ = tty.Close() }()
	fd := int(tty.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return secret.Secret{}, err
	}
	fmt.Fprintf(tty, "deploy-ssh: %s: ", question)
	defer fmt.Fprintln(tty)
	var typed []byte
	done := make(chan error, 1)
	// Nothing ends a read of a terminal, so after an interrupt this stays behind until the program ends.
	go func() {
		var err error
		typed, err = term.ReadPassword(fd)
		done <- err
	}()
	select {
	case err := <-done:
		return secret.New(string(typed)), err
	case <-ctx.Done():
		_ = term.Restore(fd, before)
		return secret.Secret{}, context.Cause(ctx)
	}
}
