package hostkeys

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// krlMagic begins a key revocation list in OpenSSH's binary format.
const krlMagic = "SSHKRL\n\x00"

// Listed returns an entry that revokes each of the keys which a file for RevokedHostKeys has.
func Listed(ctx context.Context, runner child.Runner, file string, keys []string) (entries []Entry, err error) {
	text, err := inputfile.Read(file, input.SSHFile)
	if err != nil {
		return nil, fmt.Errorf("reading RevokedHostKeys: %w", err)
	}
	for _, key := range keys {
		e, ok := ParseLine("@revoked * " + key)
		if !ok {
			continue
		}
		if bytes.HasPrefix(text, []byte(krlMagic)) {
			// -Q exits with 1 for a revoked key.
			if _, ok, err = keygen(ctx, runner, "looking a pinned key up in "+file, e.Key+"\n", "-Q", "-f", file, "/dev/stdin"); err != nil {
				return nil, err
			}
		} else {
			e.Line = lineOf(input.Lines(string(text)), e.Key)
			ok = e.Line > 0
		}
		if ok {
			e.File, e.Text = file, ""
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// lineOf is the number of the first line that has the key, or a certificate for it; 0 if there is none.
func lineOf(text, key string) int {
	for i, line := range strings.Split(text, "\n") {
		if listed, _ := ParseLine("@revoked * " + line); listed.Key == key && !strings.HasPrefix(strings.TrimSpace(line), "#") {
			return i + 1
		}
	}
	return 0
}
