package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// passwordFlags say where the passwords for becoming root come from that have no source in the map.
type passwordFlags struct {
	ask      bool
	file, fd string

	given func(flag string) bool
	// from is the flag that names file; check sets it.
	from string
}

func (f *passwordFlags) add(flags *pflag.FlagSet) {
	f.given = flags.Changed
	flags.BoolVar(&f.ask, "ask-password", false, "ask for the password for sudo, doas, su or run0 before contacting any host")
	flags.StringVar(&f.file, "password-file", "", "read the password for sudo, doas, su or run0 from `FILE`; - is standard input")
	flags.StringVar(&f.fd, "password-fd", "", "read the password from the open file descriptor `N`")
}

// errAskValue doesn't repeat the value, which is probably the password. No other error about these flags does.
var errAskValue = usageError{errors.New("--ask-password takes no value: it asks on the terminal. Put nodes and other arguments before it")}

// check must run before the first child starts, which would inherit the descriptor.
func (f *passwordFlags) check(p Process) (err error) {
	if f.given == nil || f.from != "" { // the verb logs in nowhere, or has checked already
		return nil
	}
	switch file, fd := f.given("password-file"), f.given("password-fd"); {
	case f.ask && (file || fd) || file && fd:
		return usageError{errors.New("use only one of --ask-password, --password-file and --password-fd")}
	case fd:
		f.from = "--password-fd"
		return f.useDescriptor(f.fd)
	case !file:
		return nil
	case f.file == "":
		return usageError{errors.New("--password-file: the file name is empty")}
	}
	f.from = "--password-file"
	if f.file == "-" || f.file == "/dev/stdin" {
		return f.useDescriptor("0")
	}
	if fd, is := strings.CutPrefix(f.file, vault.Descriptors); is {
		return f.useDescriptor(fd)
	}
	f.file, err = filepath.Abs(p.path(f.file))
	return err
}

func (f *passwordFlags) useDescriptor(number string) error {
	fd, err := strconv.Atoi(number)
	switch {
	case err != nil || fd == unix.Stdout || fd == unix.Stderr || !inherited(fd):
		return usageError{fmt.Errorf("%s: expected a file descriptor that is open for reading, as in --password-fd 3 3<FILE", f.from)}
	case term.IsTerminal(fd):
		return usageError{fmt.Errorf("%s: a terminal would show the password; use --ask-password", f.from)}
	}
	unix.CloseOnExec(fd)
	f.file = vault.Descriptors + strconv.Itoa(fd)
	return nil
}

// stdinReader is the flag that reads a password from standard input, without its dashes; empty if none does.
func (f *passwordFlags) stdinReader() string {
	if f.file != vault.Descriptors+"0" {
		return ""
	}
	return strings.TrimPrefix(f.from, "--")
}

// inherited reports whether the program was started with a descriptor. Go's own ones are closed on exec.
func inherited(fd int) bool {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC == 0
}

// askPassword asks on the terminal, so that standard input and output may be pipes.
func askPassword(ctx context.Context, question string) (redact.Secret, error) {
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return redact.Secret{}, fmt.Errorf("there is no terminal; use --password-file, --password-fd or %s", settings.KeyPasswordCommand)
	}
	defer func() { _ = tty.Close() }()
	fd := int(tty.Fd())
	// In raw mode no key stops or kills the program while the echo is off.
	before, err := term.MakeRaw(fd)
	if err != nil {
		return redact.Secret{}, err
	}
	defer func() { _ = term.Restore(fd, before) }()
	fmt.Fprintf(tty, "deploy-ssh: %s: ", question)
	var typed string
	done := make(chan error, 1)
	// Nothing ends a read of a terminal, so after a signal this stays behind until the program ends.
	go func() {
		var err error
		typed, err = term.NewTerminal(tty, "").ReadPassword("")
		done <- err
	}()
	select {
	case err := <-done:
		if err == nil {
			return redact.New(typed), nil
		}
	case <-ctx.Done():
	}
	fmt.Fprint(tty, "\r\n")
	return redact.Secret{}, exitCode(verdict.ExitInterrupted) // Ctrl-C or Ctrl-D
}
