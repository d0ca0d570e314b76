package action

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// put makes a file on the host as the step wants it.
func (a *Actor) put(ctx context.Context, step nodemap.Step) error {
	put, limit, doing := step.Put.Complete(), step.Timeout.Or(Timeout), steps.DescribeAction(step)
	vars, err := placed(put)
	if err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	mode, err := strconv.ParseUint(put.Mode, 8, 12)
	if err != nil {
		return fmt.Errorf("%s: the mode is not an octal number such as 0644", doing)
	}
	vars["owner"], vars["group"], vars["mode"] = put.Owner, put.Group, strconv.FormatUint(mode, 8)
	vars["line"], vars["limit"] = a.line(step), command.Seconds(limit)
	vars["digest"], vars["size"], vars["force"] = "none", 0, ""
	if a.Force {
		vars["force"] = "yes"
	}
	var content io.Reader
	if !put.Absent {
		opened, size, digest, err := a.open(ctx, put)
		if err != nil {
			return fmt.Errorf("%s: %w", doing, err)
		}
		defer func() { _ = opened.Close() }()
		content, vars["digest"], vars["size"] = opened, digest, size
	}
	return unseen(a.Host.Run(ctx, remote.Script{
		Doing: doing, Text: a.script("put.sh", step, vars), Timeout: a.bound(limit), Attended: true, Input: content,
	}), "the file is either unchanged or fully updated")
}

// restore undoes put.
func (a *Actor) restore(ctx context.Context, step nodemap.Step) error {
	doing := steps.DescribeRestore(*step.Put)
	vars, err := placed(*step.Put)
	if err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return unseen(a.Host.Run(ctx, remote.Script{
		Doing: doing, Text: a.script("restore.sh", step, vars), Timeout: a.bound(step.Timeout.Or(Timeout)),
	}), "the file is either the old one or the step's")
}

// placed are the variables of place.sh.
func placed(put nodemap.Put) (shell.Vars, error) {
	file := path.Clean(put.Path)
	if !path.IsAbs(file) || file == "/" || strings.HasSuffix(put.Path, "/") {
		return nil, fmt.Errorf("%q is not the absolute path of a file", put.Path)
	}
	return shell.Vars{"folder": path.Dir(file), "name": path.Base(file), "key": steps.Key(put)}, nil
}

// open returns the content of a file to put, with its size and digest. A file that changes meanwhile has
// another digest when it arrives.
func (a *Actor) open(ctx context.Context, put nodemap.Put) (content io.ReadCloser, size int64, digest string, err error) {
	hash := sha256.New()
	if put.Text != nil {
		filled, err := a.Vault.Fill(put.Text)
		if err != nil {
			return nil, 0, "", err
		}
		text := filled.Reveal()
		_, _ = io.WriteString(hash, text)
		return io.NopCloser(strings.NewReader(text)), int64(len(text)), hex.EncodeToString(hash.Sum(nil)), nil
	}
	file, err := command.Open(ctx, a.Local, put.File)
	if err != nil {
		return nil, 0, "", err
	}
	if size, err = io.Copy(hash, file); err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		_ = file.Close()
		return nil, 0, "", err
	}
	return file, size, hex.EncodeToString(hash.Sum(nil)), nil
}
