package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// editText lets the operator change a text in their editor. It is in a private folder in memory, where the editor's own
// copies are, too, and which is removed at the end.
func editText(ctx context.Context, p Process, name, text string) (string, error) {
	editor, err := editorOf(p)
	if err != nil {
		return "", err
	}
	if keepsHistory.MatchString(editor) {
		say(p.Stderr, "warning: this editor keeps a copy of each saved file on your disk (workbench.localHistory); to avoid that, close it without saving and set VISUAL to another editor")
	}
	own, remove, err := memoryDir(ctx, p)
	if err != nil {
		return "", err
	}
	defer remove()
	// Editors choose the colours by the name.
	path := filepath.Join(own, strings.TrimSuffix(name, ".age"))
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return "", err
	}
	began := time.Now()
	if err := runEditor(ctx, p, editor, path); err != nil {
		return "", fmt.Errorf("%w; nothing was changed", err)
	}
	changed, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("reading what the editor wrote: %w; nothing was changed", err)
	}
	if string(changed) == text && time.Since(began) < time.Second {
		say(p.Stderr, "the editor exited immediately; if it opens its own window, tell it to wait, as in EDITOR='code --wait'")
	}
	return string(changed), nil
}

// keepsHistory matches the commands of VS Code and its forks.
var keepsHistory = regexp.MustCompile(`(^|[/ ])(code|code-insiders|code-oss|codium|cursor)( |$)`)

// editorOf returns the command that starts the operator's editor.
func editorOf(p Process) (string, error) {
	if editor := cmp.Or(strings.TrimSpace(p.getenv("VISUAL")), strings.TrimSpace(p.getenv("EDITOR"))); editor != "" {
		return editor, nil
	}
	for _, editor := range []string{"nano", "vim", "vi"} {
		if _, err := p.local().Find(editor); err == nil {
			return editor, nil
		}
	}
	return "", errors.New("no editor was found; set EDITOR, or use --stdin")
}

// runEditor starts an editor and waits for its end.
func runEditor(ctx context.Context, p Process, editor, path string) error {
	// An interrupt is the editor's: in Emacs it is a key like any other. It comes to this process, too, which must not
	// end then, nor at Ctrl-\, and leave the text behind. SIGTERM and SIGHUP still end it, and the editor.
	signal.Reset(os.Interrupt)
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGQUIT)
	// As with git, the variable may have arguments and quotes. exec has signals go to the editor itself, and env lets it
	// begin with variables of its own.
	// #nosec G204 -- the user's own editor is shell text; the path is an argument
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", `exec env ` + editor + ` "$@"`, editor}, append(discreet(p, editor), path)...)...)
	cmd.Env, cmd.Dir = p.Env, p.Dir
	cmd.Stdin, cmd.Stdout, cmd.Stderr = p.Stdin, p.direct().Stdout, p.direct().Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = child.Grace
	err := cmd.Run()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("the editor %s: %w", editor, err)
	}
	return nil
}

// discreet returns arguments that keep Vim from saving what it reads elsewhere: in swap files, backups, undo files and
// its list of registers. They also keep it from adding a line end to a text that has none.
func discreet(p Process, editor string) []string {
	program, _, _ := strings.Cut(editor, " ")
	path, err := p.local().Find(program)
	if err != nil {
		return nil
	}
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}
	if name := filepath.Base(path); !strings.HasPrefix(name, "vim") && !strings.HasPrefix(name, "nvim") {
		return nil
	}
	args := []string{"-n", "-i", "NONE"}
	for _, option := range []string{"nobackup", "nowritebackup", "noundofile", "nofixendofline"} {
		args = append(args, "-c", "silent! set "+option)
	}
	return args
}
