package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/secret"
	"github.com/deploy-ssh/deploy-ssh/internal/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/vault"
)

func newSecrets(p Process) *cobra.Command {
	cmd := newPlaceSecrets(p)
	cmd.AddCommand(newSecretsEdit(p), newSecretsRekey(p))
	return cmd
}

func newSecretsEdit(p Process) *cobra.Command {
	var fromStdin bool
	cmd := &cobra.Command{
		Use:   "edit FILE [FLAKE#NODES] [flags] [-- NIX ARGS]",
		Short: "Edit an encrypted file in your editor",
		Long: `Opens the text of an age file in $VISUAL or $EDITOR and encrypts it for the recipients of
the node map, which is .#nodes unless you name another one. The file may be a new one.
deploy-ssh keeps the text in memory alone, but VS Code saves a history of files on disk:
use another editor for secrets. An unchanged text writes nothing.`,
		Example: `  deploy-ssh secrets edit secrets/db.age
  pass show db | deploy-ssh secrets edit --stdin secrets/db.age`,
		Args: func(cmd *cobra.Command, args []string) error {
			if files, _, _ := filesAndMap(cmd, p, args); len(files) != 1 {
				return usageError{fmt.Errorf("write one file, not %d", len(files))}
			}
			return nil
		},
		ValidArgsFunction: files,
		RunE: func(cmd *cobra.Command, args []string) error {
			files, ref, nixArgs := filesAndMap(cmd, p, args)
			recipients, err := readRecipients(cmd.Context(), p, ref, nixArgs)
			if err != nil {
				return err
			}
			return editSecret(cmd.Context(), p, files[0], recipients, fromStdin)
		},
	}
	cmd.Flags().BoolVar(&fromStdin, "stdin", false, "take the new text from standard input instead of an editor")
	return cmd
}

func newSecretsRekey(p Process) *cobra.Command {
	return &cobra.Command{
		Use:   "rekey FILE... [FLAKE#NODES] [-- NIX ARGS]",
		Short: "Encrypt files again, after the map's recipients have changed",
		Long: `Encrypts age files for the present recipients of the node map, which is .#nodes unless you
name another one. Somebody who is no recipient any more can still read old copies, such as
those in git: change the secrets, too.`,
		Example: `  deploy-ssh secrets rekey secrets/*.age`,
		Args: func(cmd *cobra.Command, args []string) error {
			if files, _, _ := filesAndMap(cmd, p, args); len(files) == 0 {
				return usageError{errors.New("name the files to encrypt again, such as secrets/*.age")}
			}
			return nil
		},
		ValidArgsFunction: files,
		RunE: func(cmd *cobra.Command, args []string) error {
			files, ref, nixArgs := filesAndMap(cmd, p, args)
			recipients, err := readRecipients(cmd.Context(), p, ref, nixArgs)
			if err != nil {
				return err
			}
			return rekey(p, files, recipients)
		},
	}
}

// files lets the shell complete the names of files.
func files(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

// filesAndMap splits the arguments into files, the map and arguments for Nix. The map has a # in it.
func filesAndMap(cmd *cobra.Command, p Process, args []string) (files []string, ref string, nixArgs []string) {
	ref = ".#nodes"
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		args, nixArgs = args[:dash], args[dash:]
	}
	for _, arg := range args {
		if _, err := os.Lstat(p.path(arg)); err != nil && strings.Contains(arg, "#") {
			ref = arg
		} else {
			files = append(files, arg)
		}
	}
	return files, ref, nixArgs
}

// readRecipients returns those of a map.
func readRecipients(ctx context.Context, p Process, ref string, nixArgs []string) (vault.Recipients, error) {
	f := &mapFlags{}
	f.add(unsorted(), "") // for the limits
	evaluator, dir, err := f.evaluator(ctx, p, ref)
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }()
	request := flake.Request{Ref: ref, Args: nixArgs}
	keys, err := evaluator.Recipients(ctx, request)
	if err != nil {
		return nil, err
	}
	recipients, err := vault.ParseRecipients(keys)
	if err != nil {
		return nil, fmt.Errorf("the recipients of %s:\n%w", ref, err)
	}
	return recipients, nil
}

// editSecret lets the operator change a secret.
func editSecret(ctx context.Context, p Process, name string, recipients vault.Recipients, fromStdin bool) error {
	file, err := vault.OpenFile(p.local(), name)
	if err != nil {
		return err
	}
	if err := file.Check(recipients); err != nil {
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
		say(p.Stderr, "%s is as it was", name)
		return nil
	case strings.TrimSpace(text) == "":
		return fmt.Errorf("the text is empty, so %s was not written", name)
	}
	was := file.Readers()
	created := file.New
	if err := file.Write(secret.New(text), recipients); err != nil {
		return err
	}
	say(p.Stderr, "wrote %s, which %s can read", name, counted(len(recipients), "recipient"))
	if was > len(recipients) {
		say(p.Stderr, "note: %s could read it before; are all of them in the map's recipients?", counted(was, "key"))
	}
	if created && !fromStdin && strings.Count(text, "\n") == 1 {
		say(p.Stderr, "note: the secret ends with the line end that editors add; --stdin takes a text exactly as it is")
	}
	noteUntracked(ctx, p, file.Path, name)
	return nil
}

func readAll(from io.Reader) (string, error) {
	if from == nil {
		return "", nil
	}
	text, err := io.ReadAll(from)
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
		say(p.Stderr, "note: Nix sees the file only after: git add %s", shell.Line(name))
	}
}

// rekey encrypts files for other recipients. It writes none if one of them can't be read.
func rekey(p Process, names []string, recipients vault.Recipients) error {
	var files []*vault.File
	var problems []error
	for i, name := range names {
		file, err := vault.OpenFile(p.local(), name)
		if err == nil && file.New {
			err = fmt.Errorf("%s: no such file", name)
		}
		if err == nil && i == 0 {
			err = file.Check(recipients)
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
		if err := file.Write(file.Text, recipients); err != nil {
			return fmt.Errorf("%w\n%d of %s were encrypted again", err, i, counted(len(files), "file"))
		}
	}
	say(p.Stderr, "encrypted %s again, for %s", counted(len(files), "file"), counted(len(recipients), "recipient"))
	return nil
}
