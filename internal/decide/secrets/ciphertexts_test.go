package secrets

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// ownPipeline is a shallow clone on a branch. The host's secrets come from an older commit of that branch.
func ownPipeline(in *Input) {
	in.Source.Ancestry = verdict.Untold
	in.Host.Origin.Deployer = ourRunner
}

func inPlace(digest string) host.Ciphertext { return host.Ciphertext{Secret: "db", Digest: digest} }

func replacedBy(digest string, by host.Deployer, branch string) host.Ciphertext {
	return host.Ciphertext{Secret: "db", Digest: digest, ReplacedBy: by, Branch: branch}
}

func mergedAt(c host.Ciphertext, at time.Time) host.Ciphertext {
	c.Merged = at
	return c
}

func TestWhichValuesAreRevoked(t *testing.T) {
	earlierRunner := host.Deployer{User: "ci", Machine: "runner-1", Author: "bot"}
	byColleague := replacedBy("ours", colleague, "topic")
	for name, c := range map[string]struct {
		value  host.Ciphertext
		change func(*Source)
		want   bool
	}{
		"it is in place":                  {inPlace("ours"), nil, false},
		"we have replaced it":             {replacedBy("ours", ourRunner, "other"), nil, false},
		"a colleague has":                 {byColleague, nil, true},
		"our pipeline has":                {replacedBy("ours", earlierRunner, "topic"), nil, false},
		"the pipeline of another branch":  {replacedBy("ours", earlierRunner, "other"), nil, true},
		"neither commit was pushed":       {replacedBy("ours", earlierRunner, ""), func(s *Source) { s.Branch = "" }, true},
		"another author with our account": {replacedBy("ours", host.Deployer{User: "ci", Author: "Ann"}, "topic"), nil, true},
		"our author with another account": {replacedBy("ours", host.Deployer{User: "ann", Author: "bot"}, "topic"), nil, true},
		"merged after our commit":         {mergedAt(byColleague, committed.Add(time.Second)), nil, true},
		"merged with our commit":          {mergedAt(byColleague, committed), nil, false},
		"merged, and we have no commit":   {mergedAt(byColleague, committed), func(s *Source) { s.Revision = nil }, false},
	} {
		in := inputs()
		if c.change != nil {
			c.change(in.Source)
		}
		if got := in.isRevoked(c.value); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestADeployThatBringsBackAValue(t *testing.T) {
	revoked := remembers(replacedBy("ours", colleague, "other"))
	byUs := remembers(replacedBy("ours", ourRunner, "other"))
	ofAnotherSecret := remembers(host.Ciphertext{Secret: "mail", Digest: "ours", ReplacedBy: colleague})
	undeclared := func(in *Input) { in.Host.Declared = nil }
	noRevision := func(in *Input) { in.Host.Origin = &host.Stamp{Deployer: colleague} }
	const behind = "behind: your flake has the value of db that ann@laptop has replaced"
	table{
		"a revoked value":              expect(behind, changed("db"), revoked),
		"git knows the history":        expect("", changed("db"), revoked, ancestry(verdict.Contains)),
		"another value was revoked":    expect("", changed("db"), remembers(replacedBy("other", colleague, ""))),
		"the file of another secret":   expect("", changed("db"), ofAnotherSecret),
		"a refill after a reboot":      expect("", missing("db"), revoked),
		"a secret that was removed":    expect(behind, missing("db"), revoked, undeclared),
		"a secret that is new":         expect("", missing("db"), remembers(inPlace("other")), undeclared),
		"our own rotation":             expect("doubt: this deploy brings back the value of db that bot (ci@runner-2) has replaced", changed("db"), byUs),
		"a revert on the main branch":  expect("", changed("db"), byUs, onMain),
		"there is a more urgent doubt": expect("doubt: that deploy has no revision to compare", changed("db"), byUs, noRevision),
	}.run(t, func(p *Plan) string {
		switch c := p.in.compare(p.TheirRecord); {
		case c.isBehind:
			return "behind: " + c.why
		case c.hasDoubt:
			return "doubt: " + c.why
		}
		return ""
	}, ownPipeline)
}

func TestARepairWarnsOfARevokedValue(t *testing.T) {
	table{
		"it is revoked":  expect("warning: the host lacks secrets, and would get the value of db that ann@laptop has replaced", remembers(replacedBy("ours", colleague, ""))),
		"it is in place": expect("", remembers(inPlace("ours"))),
	}.run(t, func(p *Plan) string { return outcome(p.Overwrite) }, missing("db"))
}

func TestWhichCiphertextsAHostRemembers(t *testing.T) {
	type list = []host.Ciphertext
	ours, old, retired := inPlace("ours"), inPlace("old"), replacedBy("old", ourRunner, "topic")
	revoked, theirs := replacedBy("ours", colleague, "other"), replacedBy("old", colleague, "other")
	behind := func(in *Input) {
		in.Host.Origin.Deployer = colleague
		in.Source.Ancestry = verdict.Behind
	}
	spares := all(alone, missing("key"))
	type changes = []change
	for name, c := range map[string]struct {
		state   host.SecretState
		known   list
		changes changes
		want    list
	}{
		"the first value":           {host.SecretMissing, nil, nil, list{ours}},
		"a rotation":                {host.SecretChanged, list{old}, nil, list{retired, ours}},
		"an earlier one stays":      {host.SecretChanged, list{theirs}, nil, list{theirs, ours}},
		"encrypted again":           {host.SecretSame, list{old}, nil, list{old, ours}},
		"a refill":                  {host.SecretMissing, list{old, ours}, nil, list{old, ours}},
		"a refill with a new value": {host.SecretMissing, list{old}, nil, list{retired, ours}},
		"a value without a file":    {host.SecretChanged, list{old}, changes{func(in *Input) { in.Source.Digests = nil }}, list{retired}},

		"a rotation on the main branch": {host.SecretChanged, list{old}, changes{onMain}, list{mergedAt(replacedBy("old", ourRunner, host.MainBranch), committed), ours}},
		"the main branch follows":       {host.SecretSame, list{theirs, inPlace("same"), ours}, changes{onMain}, list{mergedAt(theirs, committed), inPlace("same"), ours}},
		"it has followed before":        {host.SecretSame, list{mergedAt(theirs, time.Unix(1, 0)), ours}, changes{onMain}, list{mergedAt(theirs, time.Unix(1, 0)), ours}},
		"with uncommitted changes":      {host.SecretSame, list{theirs, ours}, changes{onMain, func(in *Input) { in.Source.Revision.Dirty = true }}, list{theirs, ours}},

		"back to a replaced value":               {host.SecretChanged, list{theirs, revoked, inPlace("newer")}, nil, list{theirs, ours}},
		"back to one that seems in place":        {host.SecretChanged, list{ours, inPlace("newer")}, nil, list{ours}},
		"a refill with a value that we replaced": {host.SecretMissing, list{replacedBy("ours", ourRunner, "topic"), inPlace("newer")}, nil, list{ours}},
		"a refill with a revoked value":          {host.SecretMissing, list{revoked, inPlace("newer")}, nil, list{revoked, inPlace("newer")}},
		"a refill from an old checkout":          {host.SecretMissing, list{inPlace("newer")}, changes{behind}, list{inPlace("newer")}},
		"an old checkout has the value":          {host.SecretSame, list{old}, changes{behind}, list{old, ours}},
		"it is left to the colleague":            {host.SecretChanged, list{inPlace("newer")}, changes{behind, spares}, list{inPlace("newer")}},

		"a removed secret":                {host.SecretExtra, list{old}, nil, list{retired}},
		"removed on the main branch":      {host.SecretExtra, list{old}, changes{onMain}, nil},
		"an old checkout doesn't know it": {host.SecretExtra, list{old}, changes{behind}, list{old}},
	} {
		in := inputs(ownPipeline, secret("db", c.state), remembers(c.known...), all(c.changes...))
		if diff := cmp.Diff(c.want, in.nextCiphertexts()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestOnlyMergedCiphertextsAreForgotten(t *testing.T) {
	for _, c := range []struct {
		history string // m for a value whose replacement was merged, r for any other
		want    int
	}{
		{strings.Repeat("m", keptCiphertexts-1), keptCiphertexts},
		{strings.Repeat("m", keptCiphertexts), keptCiphertexts},
		{"mr" + strings.Repeat("m", keptCiphertexts), keptCiphertexts + 2},
	} {
		var known []host.Ciphertext
		for i, kind := range c.history {
			known = append(known, replacedBy(fmt.Sprint(i), colleague, ""))
			if kind == 'm' {
				known[i].Merged = committed
			}
		}
		in := inputs(ownPipeline, changed("db"), remembers(known...))
		got := in.nextCiphertexts()
		if len(got) != c.want || !slices.Contains(got, known[len(known)-1]) {
			t.Errorf("%s: got %d, want the newest %d", c.history, len(got), c.want)
		}
	}
}
