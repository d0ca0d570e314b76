// Package placement brings secrets to a host: it places their files, has the units restart that use them, and goes
// back to the old files where the host goes back to its old system.
package placement

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Folder has the secrets of a host.
const Folder = nodemap.SecretsFolder

// timeout bounds each exchange, beside the time that units take to restart.
const timeout = 2 * time.Minute

// Host runs scripts on a host, as root; see [remote.Runner].
type Host interface {
	Run(context.Context, remote.Script) error
	Patience() time.Duration
}

// Set has the secrets that a host should have, with their texts. nil is for a run that leaves secrets alone.
type Set struct {
	// salt is another one in each set, so that nobody can compare the digests of two runs.
	salt  string
	files []file
	// mapID stands for the name of the node's map in the host's file names.
	mapID string
	// root stands in front of the folder's path, for tests.
	root string

	Terms Terms
	// Watched is the deploy for whose watch the host keeps old values; empty if there is none. [Set.Tidy] updates it.
	Watched string
}

// Terms say how a deploy treats the secrets that it finds on the host.
type Terms struct {
	// Spared are secrets of the set that stay as the host has them, and Refills says that the set has only those that a rollback misses.
	Spared  []string
	Refills bool
	// Origin, if not empty, is the deploy record that the host keeps after a success.
	Origin string
	// Watch, if not empty, is the id of a deploy that will be watched. The host keeps the old values until [Set.EndWatch].
	// OldSystem is the one that ran before the deploy.
	Watch, OldSystem string
}

// KeepsExtra reports whether the secrets that are not in the set stay on the host.
func (t Terms) KeepsExtra() bool { return t.Refills || len(t.Spared) > 0 }

// file is a secret as a host should have it.
type file struct {
	name, owner, group, mode string
	// path is empty for one in [Folder].
	path  string
	units []string
	text  string
}

// New returns the secrets of a node. The vault has their texts.
func New(node nodemap.Node, secrets *vault.Vault) (*Set, error) {
	digest := sha256.Sum256([]byte(node.MapName))
	set := &Set{salt: rand.Text(), mapID: hex.EncodeToString(digest[:8])}
	var wrong []error
	for _, name := range slices.Sorted(maps.Keys(node.Secrets)) {
		f, err := newFile(name, node.Secrets[name], secrets)
		if err != nil {
			wrong = append(wrong, fmt.Errorf("the secret %q: %w", name, err))
		}
		set.files = append(set.files, f)
	}
	return set, errors.Join(wrong...)
}

func newFile(name string, s nodemap.Secret, secrets *vault.Vault) (file, error) {
	f := file{name: name, owner: cmp.Or(s.Owner, "root"), group: cmp.Or(s.Group, "root"), path: s.Path, units: s.Restart}
	if err := s.Check(name); err != nil {
		return f, err
	}
	mode, _ := strconv.ParseUint(cmp.Or(s.Mode, "0400"), 8, 12)
	f.mode = strconv.FormatUint(mode, 8)
	text, err := secrets.Get(s.Source)
	f.text = text.Reveal()
	return f, err
}

// Ask stands in front of a script of package probe, which then compares the host's secrets with these: see
// [host.Host.Secrets]. It contains no text of a secret, and digests that mean nothing without the salt of this set.
func (s *Set) Ask() string {
	if s == nil {
		return ""
	}
	return shell.Assign(s.vars())
}

// AskMissing goes in front of the probe of a rollback or a status, which then says which of the node's secrets the host lacks. It needs no value.
func AskMissing(node nodemap.Node) string {
	paths := lists.Map(slices.Sorted(maps.Keys(node.Secrets)), node.SecretFile)
	return shell.Assign(shell.Vars{"secret_files": strings.Join(paths, " ")})
}

// vars are those of secrets.sh in package probe.
func (s *Set) vars() shell.Vars {
	var lines strings.Builder
	for _, f := range s.files {
		fmt.Fprintln(&lines, f.name, f.owner, f.group, f.mode, s.digest(f.text), len(f.text), s.root+cmp.Or(f.path, Folder+"/"+f.name), strings.Join(f.units, " "))
	}
	return shell.Vars{"salt": s.salt, "secrets": lines.String(), "secrets_folder": s.root + Folder, "secrets_map": s.mapID}
}

func (s *Set) digest(text string) string {
	sum := sha256.Sum256([]byte(s.salt + text))
	return hex.EncodeToString(sum[:])
}

// Due are the names of the secrets that [Set.Place] would write on a host that was seen so: those that are not as
// wanted, or all if force is true. A new owner gets the text from here, because the old one can change the host's file.
func (s *Set) Due(seen []host.Secret, force bool) []string {
	if s == nil {
		return nil
	}
	var due []string
	for _, f := range s.files {
		if slices.Contains(s.Terms.Spared, f.name) {
			continue
		}
		i := slices.IndexFunc(seen, func(h host.Secret) bool { return h.Name == f.name })
		if force || i < 0 || seen[i].State != host.SecretSame {
			due = append(due, f.name)
		}
	}
	return due
}

// Place writes the secrets of these names in one exchange, and keeps the old ones. Those whose owner the host
// doesn't have yet belong to root. An interrupted one leaves each secret as
// it was or as wanted. since is empty before an activation; after one it is the system that ran before, which
// gets the old secrets if the host goes back.
func (s *Set) Place(ctx context.Context, h Host, due []string, since string) error {
	var content bytes.Buffer
	for _, f := range s.files {
		if slices.Contains(due, f.name) {
			content.WriteString(f.text)
		}
	}
	vars := s.vars()
	vars["due"], vars["size"], vars["total"] = strings.Join(due, " "), content.Len(), s.digest(content.String())
	vars["limit"], vars["own_script"] = command.Seconds(timeout), s.ownProgram()
	vars["refills"] = s.Terms.Refills
	vars["since"], vars["longest"] = since, input.Secret.Bytes
	return s.run(ctx, h, remote.Script{Doing: "placing the secrets", Text: s.script("place.sh", vars, h), Attended: true, Input: &content})
}

// Restore brings back the secrets as they were before [Set.Place], if the host runs the system that used them or, if next
// is not empty, is about to switch to that one. Call Settle afterwards, for the units that have started since.
func (s *Set) Restore(ctx context.Context, h Host, next string) error {
	text := s.script("restore.sh", shell.Vars{"secrets_folder": s.root + Folder, "next": next}, h)
	return s.run(ctx, h, remote.Script{Doing: "restoring the old secrets", Text: text})
}

// RestoreScript is the script of [Set.Restore], for a host that goes back by itself. It has no digest.
func (s *Set) RestoreScript(h Host, next string) string {
	return s.script("restore.sh", shell.Vars{"secrets_folder": s.root + Folder, "next": next, "by_timer": true}, h)
}

// Tidy removes the old secrets and, unless the host is back on its old system, those that no map declares any more.
func (s *Set) Tidy(ctx context.Context, h Host, back bool) error {
	vars := s.vars()
	vars["back"] = back
	vars["spared"] = strings.Join(s.Terms.Spared, " ")
	vars["keeps_extra"] = s.Terms.KeepsExtra()
	vars["origin"] = s.Terms.Origin
	vars["watch"], vars["old_system"] = s.Terms.Watch, s.Terms.OldSystem
	var out bytes.Buffer
	err := s.run(ctx, h, remote.Script{Doing: "checking the secrets and removing old ones", Text: s.script("tidy.sh", vars, h), Output: &out})
	if strings.TrimSpace(out.String()) == "kept" {
		s.Watched = s.Terms.Watch
	} else if err == nil {
		s.Watched = ""
	}
	return err
}

// Claim has the host note that our map declares these secrets, whoever has placed them. After a deploy that has succeeded, the
// map also gives up those that it has dropped and that another map still declares.
func (s *Set) Claim(ctx context.Context, h Host, succeeded bool) error {
	vars := s.vars()
	vars["succeeded"] = succeeded
	return s.run(ctx, h, remote.Script{Doing: "recording which secrets the map declares", Text: s.script("claims.sh", vars, h)})
}

// EndWatch removes the old values that the host has kept for a watch. If that has failed, they stay for a rollback instead.
func (s *Set) EndWatch(ctx context.Context, h Host, failed bool) error {
	program := scripts.Program("endwatch.sh", shell.Vars{"secrets_folder": s.root + Folder, "watch": s.Watched, "failed": failed})
	return s.run(ctx, h, remote.Script{Doing: "ending the watch of the secrets", Text: program.String()})
}

// Foreign reports whether [Set.Tidy] has removed nothing, because the host has other secrets than ours.
func Foreign(err error) bool {
	exit, ok := errors.AsType[*remote.ExitError](err)
	return ok && exit.Status == 76
}

func (s *Set) run(ctx context.Context, h Host, script remote.Script) error {
	if script.Timeout == 0 {
		script.Timeout = timeout + orphaned(h)
	}
	script.Output = cmp.Or(script.Output, io.Discard) // without one, no limit would apply
	return h.Run(ctx, script)
}
