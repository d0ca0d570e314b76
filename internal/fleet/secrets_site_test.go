package fleet

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// drawer has the secrets of a member of a site. What becomes of a secret depends on its name: "vanish" takes the host
// away while it is placed, "full" finds no room, "dies" has a unit that dies of it, "used" one that restarts, "sshd"
// one that then lets nobody in, and "nobody" an owner that never exists.
type drawer struct {
	*member
	*placement.Set
}

// secretNamed is a secret of a member. "disk" and "post" are keys on its disk, the second one for after the activation.
func secretNamed(name string) nodemap.Secret {
	s := nodemap.Secret{Source: nodemap.Source{File: "/" + name}, AfterActivation: name == "post"}
	if name == "disk" || name == "post" {
		s.Path = "/var/lib/" + name
	}
	return s
}

func (s drawer) Place(ctx context.Context, _ placement.Host, due []string, since string) error {
	return s.seam(ctx, "place "+strings.Join(due, ","), func() error {
		if s.deeds |= didPlace; s.keeps == nil || cmp.Or(s.keptFor, s.runs) != cmp.Or(since, s.runs) {
			s.keeps, s.keptFor = maps.Clone(s.secrets), cmp.Or(since, s.runs)
		}
		for _, name := range due {
			switch name {
			case "full":
				return errors.New("no room")
			case "vanish":
				s.dead, s.gone = true, true
				return &remote.Error{Kind: remote.Lost, Doing: "placing", Words: "gone"}
			}
			s.secrets[name] = host.SecretSame
			if name == "nobody" {
				s.secrets[name] = host.SecretLate
			}
		}
		return ctx.Err()
	})
}

func (s drawer) Settle(ctx context.Context, _ placement.Host, how placement.Settling) (all verdict.Renewed, _ error) {
	seen := -1
	err := s.seam(ctx, "settle", func() (err error) {
		renewed := func(name string) bool { return s.secrets[name] == host.SecretSame && s.keeps != nil }
		if s.deeds |= didPlace; renewed("dies") {
			s.fail("dies.service")
			all.Restarted = append(all.Restarted, verdict.Restarted{Name: "dies.service", Before: "active", After: "failed"})
		} else {
			s.repair("dies.service")
		}
		for _, name := range []string{"used", "sshd"} {
			if renewed(name) {
				all.Restarted = append(all.Restarted, verdict.Restarted{Name: name + ".service", Before: "active", After: "active"})
			}
		}
		if len(all.Restarted) > 0 {
			s.risks("the restart of units with new secrets")
		}
		replaced := s.keeps["sshd"] == host.SecretChanged || s.keeps["sshd"] == host.SecretMissing
		s.badKey = s.secrets["sshd"] == host.SecretSame && (s.badKey || replaced)
		var f factLines
		s.sayDown(&f)
		if all.After, err = host.Parse([]byte(f.String() + s.observation(how.Toplevel, true))); err != nil {
			panic(err)
		}
		seen = s.shows()
		return ctx.Err()
	})
	if err != nil {
		return verdict.Renewed{}, err
	}
	s.delivered(ctx, seen)
	return all, nil
}

func (s drawer) Restore(ctx context.Context, _ placement.Host, next string) error {
	return s.seam(ctx, strings.TrimSpace("restore "+next), func() error {
		had := maps.Clone(s.secrets)
		if s.restoreSecrets(next); !maps.Equal(had, s.secrets) {
			s.deeds |= didPlace
		}
		return ctx.Err()
	})
}

// oldSecrets is old_secrets of observe.sh.
func (m *machine) oldSecrets() string {
	if !slices.Contains(slices.Collect(maps.Values(m.keeps)), host.SecretChanged) {
		return ""
	}
	return cmp.Or(m.keptFor, m.runs)
}

// restoreSecrets is restore.sh.
func (m *machine) restoreSecrets(next string) {
	for name, state := range m.keeps {
		switch {
		case state == host.SecretMissing && m.secrets[name] == host.SecretSame:
			m.secrets[name] = host.SecretUnproven
		case state != host.SecretMissing && (m.keptFor == "" || m.keptFor == cmp.Or(next, m.runs)):
			m.secrets[name] = state
		}
	}
}

func (s drawer) Tidy(ctx context.Context, _ placement.Host, back bool) error {
	return s.seam(ctx, "tidy", func() error {
		for _, name := range slices.Sorted(maps.Keys(s.secrets)) {
			if state := s.secrets[name]; !back && (state == host.SecretMissing || state == host.SecretChanged || state == host.SecretUnproven) {
				return &remote.ExitError{Doing: "checking the secrets", Status: 76, Words: "another deploy, or its owner, has changed the secret " + name + " meanwhile"}
			}
		}
		s.keeps, s.keptFor = nil, ""
		maps.DeleteFunc(s.secrets, func(_ string, state host.SecretState) bool { return state == host.SecretExtra && !back })
		return ctx.Err()
	})
}
