package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

func newSecretsEdit(p Process) *cobra.Command {
	var fromStdin bool
	cmd := &cobra.Command{
		Use:   "edit FILE [FLAKE#NODES] [flags] [-- NIX ARGS]",
		Short: "Edit an encrypted file in your editor",
		Long: `Decrypts an age file, opens it in $VISUAL or $EDITOR, and encrypts the result for the
recipients of the node map (.#nodes unless you name another). The file doesn't have to
exist yet, and it isn't rewritten if you change nothing.

The plaintext stays in memory (on macOS, on a RAM disk). VS Code keeps a history of
edited files on disk, so use another editor for secrets.`,
		Example: `  deploy-ssh secrets edit secrets/db.age
  pass show db | deploy-ssh secrets edit --stdin secrets/db.age`,
		Args: func(cmd *cobra.Command, args []string) error {
			files, _, err := filesAndMap(cmd, p, args)
			if err == nil && len(files) != 1 {
				return usageError{fmt.Errorf("expected one file, got %d; an argument with a # names the node map", len(files))}
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&fromStdin, "stdin", false, "read the new content from standard input instead of opening an editor")
	return onAgeFiles(p, cmd, func(ctx context.Context, files []string, to audience) error {
		return editSecret(ctx, p, files[0], to, fromStdin)
	})
}

func newSecretsRekey(p Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rekey FILE... [FLAKE#NODES] [flags] [-- NIX ARGS]",
		Short: "Re-encrypt files after the map's recipients have changed",
		Long: `Re-encrypts age files for the current recipients of the node map (.#nodes unless you name
another). A removed recipient can still read old copies, such as those in git, so change
the secrets themselves too.`,
		Example: `  deploy-ssh secrets rekey secrets/*.age`,
		Args: func(cmd *cobra.Command, args []string) error {
			files, _, err := filesAndMap(cmd, p, args)
			if err == nil && len(files) == 0 {
				return usageError{errors.New("name the files to re-encrypt, such as secrets/*.age")}
			}
			return err
		},
	}
	return onAgeFiles(p, cmd, func(ctx context.Context, files []string, to audience) error { return rekey(ctx, p, files, to) })
}

// onAgeFiles completes a command that encrypts the files among its arguments.
func onAgeFiles(p Process, cmd *cobra.Command, encrypt func(context.Context, []string, audience) error) *cobra.Command {
	cmd.ValidArgsFunction = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		files, to, err := filesAndAudience(cmd, p, args)
		if err != nil {
			return err
		}
		return encrypt(cmd.Context(), files, to)
	}
	// The error about a flake that can't be fetched advises this flag.
	cmd.Flags().Bool("offline", false, "download nothing on this machine (as in nix)")
	return cmd
}

// filesAndMap splits the arguments into files, the map and arguments for Nix. The map has a # in it. Colleagues choose the
// names of files, and a glob makes arguments of them. So no name of a file may decide who gets the secrets.
func filesAndMap(cmd *cobra.Command, p Process, args []string) (files []string, request flake.Request, err error) {
	args, request.Args = atDash(cmd, args)
	if cmd.ArgsLenAtDash() >= 0 && mayBeFile(p, "--") {
		return nil, request, usageError{errors.New(`"--" is a file here, and also begins the arguments for Nix; rename the file`)}
	}
	for _, arg := range args {
		switch {
		case !strings.Contains(arg, "#"):
			files = append(files, arg)
		case mayBeFile(p, arg):
			return nil, request, usageError{fmt.Errorf("%q has a #, so it names the node map, but it can also be a file here; rename the file", arg)}
		case request.Ref != "":
			return nil, request, usageError{fmt.Errorf("expected one node map, got %q and %q", request.Ref, arg)}
		default:
			request.Ref = arg
		}
	}
	if request.Ref == "" {
		ref, err := defaultFlake(p)
		if err != nil {
			return nil, request, err
		}
		request.Ref = nodemap.WithAttribute(ref)
	}
	return files, request, nil
}

func mayBeFile(p Process, arg string) bool {
	_, err := os.Lstat(p.path(arg))
	return !errors.Is(err, fs.ErrNotExist)
}

// flagOrFile refuses a flag of edit or rekey that a glob may have made of a file's name. It must precede cobra, which
// answers -h with exit code 0.
func flagOrFile(cmd *cobra.Command, p Process) error {
	if !cmd.HasParent() || cmd.Parent().Name() != "secrets" {
		return nil
	}
	for _, arg := range p.Args {
		if arg == "--" { // see filesAndMap
			break
		}
		if strings.HasPrefix(arg, "-") && mayBeFile(p, arg) {
			return usageError{fmt.Errorf("%q looks like a flag, and is also a file here; rename the file", arg)}
		}
	}
	return nil
}

// audience is who gets to read the secrets: the recipients of the map ref.
type audience struct {
	ref        string
	recipients vault.Recipients
}

func (a audience) String() string {
	return report.Counted(len(a.recipients), "recipient") + " of " + a.ref
}

// filesAndAudience returns the files among the arguments, and reads the recipients of the map.
func filesAndAudience(cmd *cobra.Command, p Process, args []string) ([]string, audience, error) {
	files, request, err := filesAndMap(cmd, p, args)
	if err != nil {
		return nil, audience{}, err
	}
	f := &mapFlags{}
	f.add(unsorted(), "") // for the limits
	evaluator, dir, err := pipeline.Request{Deployer: p.deployer(), Source: f.source, Login: f.login}.Evaluator(cmd.Context(), request.Ref)
	if err != nil {
		return nil, audience{}, err
	}
	defer func() { _ = dir.Close() }()
	request.NeedsNewest = true
	if offline, _ := cmd.Flags().GetBool("offline"); offline {
		request.Args = append(request.Args, "--offline")
	}
	keys, warnings, err := evaluator.Recipients(cmd.Context(), request)
	for _, warning := range warnings {
		say(p.Stderr, "note: %s", warning)
	}
	if err != nil {
		return nil, audience{}, err
	}
	recipients, err := vault.ParseRecipients(keys)
	if err != nil {
		return nil, audience{}, fmt.Errorf("the recipients of %s:\n%w", request.Ref, err)
	}
	return files, audience{request.Ref, recipients}, nil
}

// checkRecipients refuses recipients that leave the operator out, and warns if deploy-ssh can't use the operator's key.
// That is no error, because the deploys may run elsewhere, such as in CI.
func checkRecipients(p Process, file *vault.File, to audience) error {
	keyWithPassphrase, err := file.Check(to.recipients)
	if keyWithPassphrase != "" {
		say(p.Stderr, "warning: your key %s has a passphrase, so deploy-ssh can't decrypt secrets with it, to deploy or to edit them\n"+
			"first add a key without a passphrase to the map's recipients, or make a copy of this one without it (ssh-keygen -p -f COPY); "+
			"name that file in %s", keyWithPassphrase, settings.KeyAge)
	}
	return err
}

// editSecret lets the operator change a secret.
func editSecret(ctx context.Context, p Process, name string, to audience, fromStdin bool) error {
	file, err := vault.OpenFile(vault.NewKeys(ctx, p.local()), name)
	if err != nil {
		return err
	}
	if err := checkRecipients(p, file, to); err != nil {
		return err
	}
	old := file.Text.Reveal()
	var text string
	if fromStdin {
		text, err = readAll(p.Stdin)
	} else {
		text, err = editText(ctx, p, filepath.Base(name), old)
	}
	if err != nil {
		return err
	}
	if line, ended := strings.CutSuffix(text, "\n"); ended && old != "" && !strings.HasSuffix(old, "\n") && !fromStdin {
		text = line // most editors add it
	}
	switch {
	case text == old && old != "":
		say(p.Stderr, "%s is unchanged", name)
		return nil
	case strings.TrimSpace(text) == "":
		return fmt.Errorf("the content is empty, so %s was not written", name)
	}
	was := file.Readers()
	created := file.New
	if err := file.Write(redact.New(text), to.recipients); err != nil {
		return err
	}
	say(p.Stderr, "wrote %s, which %s can read", name, to)
	if was > len(to.recipients) {
		say(p.Stderr, "note: %s could read it before; are all of them in the map's recipients?", report.Counted(was, "key"))
	}
	if created && !fromStdin && strings.Count(text, "\n") == 1 {
		say(p.Stderr, "note: the secret ends with a newline, as most editors add one; --stdin stores its input exactly as it is")
	}
	noteUntracked(ctx, p, file.Path, name)
	return nil
}

func readAll(from io.Reader) (string, error) {
	if from == nil {
		return "", nil
	}
	text, err := input.Secret.Read(from)
	if err != nil {
		return "", fmt.Errorf("reading standard input: %w", err)
	}
	return string(text), nil
}

// noteUntracked says that git doesn't know a file yet. Nix would not see it either.
func noteUntracked(ctx context.Context, p Process, path, name string) {
	git := func(args ...string) (string, error) {
		result, err := p.local().Run(ctx, child.Command{Name: "git", Args: append([]string{"-c", "core.fsmonitor=", "-C", filepath.Dir(path)}, args...)})
		return strings.TrimSpace(string(result.Stdout)), err
	}
	if _, err := git("rev-parse", "--show-toplevel"); err != nil {
		return
	}
	if known, err := git("ls-files", "--", filepath.Base(path)); err == nil && known == "" {
		say(p.Stderr, "note: Nix won't see the file until you run: git add %s", shell.Line(name))
	}
}

// rekey encrypts files for other recipients. It writes none if one of them can't be read.
func rekey(ctx context.Context, p Process, names []string, to audience) error {
	var files []*vault.File
	var problems []error
	keys := vault.NewKeys(ctx, p.local())
	for i, name := range names {
		file, err := vault.OpenFile(keys, name)
		if err == nil && file.New {
			err = fmt.Errorf("%s: no such file", name)
		}
		if err == nil && file.Text.Reveal() == "" {
			err = fmt.Errorf("%s is empty; write a secret with deploy-ssh secrets edit %s", name, shell.Line(name))
		}
		if err == nil && i == 0 {
			err = checkRecipients(p, file, to)
		}
		if err != nil {
			problems = append(problems, err)
			continue
		}
		files = append(files, file)
	}
	if len(problems) > 0 {
		return fmt.Errorf("no file was changed:\n%w", errors.Join(problems...))
	}
	for i, file := range files {
		if err := file.Write(file.Text, to.recipients); err != nil {
			return fmt.Errorf("%w\n%d of %s were re-encrypted", err, i, report.Counted(len(files), "file"))
		}
	}
	say(p.Stderr, "re-encrypted %s for %s", report.Counted(len(files), "file"), to)
	return nil
}
