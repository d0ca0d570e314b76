package question

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"strconv"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// ImpliedBy is the check of a file that a step puts on the host: whether it is there as wanted. A link in its
// place is not. Nobody can guess a secret in the text by the check or its answer, because each check has a salt of its own.
func ImpliedBy(ctx context.Context, local child.Local, put nodemap.Put, secrets *vault.Vault) (nodemap.Check, error) {
	if err := CheckMode(ctx, local, &put); err != nil {
		return nodemap.Check{}, err
	}
	put = put.Complete()
	wanted := map[string]any{"target": false}
	is := func(field string, value any) { wanted[field] = map[string]any{"const": value} }
	check := nodemap.Check{Name: put.Path + " is up to date", Fact: "file", Args: map[string]string{"path": put.Path}}
	if put.Absent {
		check.Name = put.Path + " is absent"
		is("exists", false)
	} else {
		salt := ""
		if len(put.Text.Secrets()) > 0 {
			salt = rand.Text()
			check.Args[facts.Salt] = salt
		}
		digest, err := Digest(ctx, local, put, secrets, salt)
		if err != nil {
			return nodemap.Check{}, err
		}
		mode, err := strconv.ParseUint(put.Mode, 8, 12)
		if err != nil {
			return nodemap.Check{}, fmt.Errorf("%s: the mode %q is not octal", put.Path, put.Mode)
		}
		is("exists", true)
		is("type", "file")
		is("sha256", digest)
		is("mode", fmt.Sprintf("%04o", mode))
		for _, of := range []struct{ who, name, number string }{{put.Owner, "owner", "uid"}, {put.Group, "group", "gid"}} {
			if number, err := strconv.ParseUint(of.who, 10, 32); err == nil {
				is(of.number, number)
			} else {
				is(of.name, of.who)
			}
		}
	}
	var err error
	check.Matches, err = json.Marshal(map[string]any{"properties": wanted})
	return check, err
}

// CheckMode refuses a put whose default mode would make a private file of the deployer public.
func CheckMode(ctx context.Context, local child.Local, put *nodemap.Put) error {
	if put == nil || put.File == "" || put.Mode != "" {
		return nil
	}
	file, err := command.Open(ctx, local, put.File)
	if err != nil {
		return nil // an earlier step may make the file, and the step's own check reports this
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err != nil || info.Mode().Perm()&0o004 != 0 {
		return err
	}
	return fmt.Errorf(`others can't read %s, so its put needs a mode: "0600" keeps it private, and "0644" makes it public`, put.File)
}

// Digest is that of a salt and the content of a file to put.
func Digest(ctx context.Context, local child.Local, put nodemap.Put, secrets *vault.Vault, salt string) (string, error) {
	hash := sha256.New()
	_, _ = io.WriteString(hash, salt)
	if put.Text != nil {
		text, err := secrets.Fill(put.Text)
		_, _ = io.WriteString(hash, text.Reveal())
		return hex.EncodeToString(hash.Sum(nil)), err
	}
	file, err := command.Open(ctx, local, put.File)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	size, err := io.Copy(hash, file)
	if err == nil && size > facts.MostHashed {
		err = fmt.Errorf("%s has %s; a step can put %s at most", put.File, bytesize.Text(size), bytesize.Text(facts.MostHashed))
	}
	return hex.EncodeToString(hash.Sum(nil)), err
}
