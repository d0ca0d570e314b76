package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var (
	ourRunner = host.Deployer{User: "ci", Machine: "runner-2", Author: "bot"}
	colleague = host.Deployer{User: "ann", Machine: "laptop"}
	committed = time.Date(2024, 1, 2, 0, 0, 0, 0, time.UTC)
)

// planWithCiphertexts deploys the secret "db" from the file with the digest "ours", on a branch. The host's secrets come from
// an older commit of that branch.
func planWithCiphertexts(state host.SecretState, known ...host.Ciphertext) *Plan {
	p := &Plan{Job: Job{Policy: PolicyOf(Options{})}, SecretsDue: true}
	p.Goal = GoalSwitch
	p.Node = nodemap.Node{Name: "web", Secrets: map[string]nodemap.Secret{"db": {Source: nodemap.Source{Age: "/db.age"}}}}
	p.Ciphertexts = map[string]string{"/db.age": "ours"}
	p.Source = &Source{Deployer: ourRunner, Branch: "topic", Revisions: map[string]*host.Revision{"web": {Commit: "b", Committed: committed}}}
	p.Lineage = map[string]Lineage{SecretsLineage: {Ancestry: verdict.Untold}}
	p.Host.Secrets = []host.Secret{{Name: "db", State: state}}
	older := &host.Revision{Commit: "a", Committed: committed.Add(-time.Hour)}
	p.Host.SecretFacts = host.SecretFacts{
		Declared: []string{"db"}, Ciphertexts: known,
		Origin: &host.Stamp{Deployer: ourRunner, Revision: older, Branch: "topic"},
	}
	return p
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
		"merged, and we have no commit":   {mergedAt(byColleague, committed), func(s *Source) { s.Revisions = nil }, false},
	} {
		p := planWithCiphertexts(host.SecretChanged)
		if c.change != nil {
			c.change(p.Source)
		}
		if got := p.isRevoked(c.value); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestADeployThatBringsBackAValue(t *testing.T) {
	revoked, byUs := replacedBy("ours", colleague, "other"), replacedBy("ours", ourRunner, "other")
	const refused = "refused: your flake has the value of db that ann@laptop has replaced"
	ofAnotherSecret := revoked
	ofAnotherSecret.Secret = "mail"
	for name, c := range map[string]struct {
		state  host.SecretState
		known  host.Ciphertext
		change func(*Plan)
		want   string
	}{
		"a revoked value":              {host.SecretChanged, revoked, nil, refused},
		"git knows the history":        {host.SecretChanged, revoked, func(p *Plan) { p.Lineage[SecretsLineage] = Lineage{Ancestry: verdict.Contains} }, ""},
		"another value was revoked":    {host.SecretChanged, replacedBy("other", colleague, ""), nil, ""},
		"the file of another secret":   {host.SecretChanged, ofAnotherSecret, nil, ""},
		"a refill after a reboot":      {host.SecretMissing, revoked, nil, ""},
		"a secret that was removed":    {host.SecretMissing, revoked, func(p *Plan) { p.Host.SecretFacts.Declared = nil }, refused},
		"a secret that is new":         {host.SecretMissing, inPlace("other"), func(p *Plan) { p.Host.SecretFacts.Declared = nil }, ""},
		"our own rotation":             {host.SecretChanged, byUs, nil, "this deploy brings back the value of db that bot (ci@runner-2) has replaced"},
		"a revert on the main branch":  {host.SecretChanged, byUs, func(p *Plan) { p.Source.Branch = host.MainBranch }, ""},
		"there is a more urgent doubt": {host.SecretChanged, byUs, func(p *Plan) { p.Host.SecretFacts.Origin = &host.Stamp{Deployer: colleague} }, "that deploy has no revision to compare"},
	} {
		p := planWithCiphertexts(c.state, c.known)
		if c.change != nil {
			c.change(p)
		}
		refuse, got := p.undoesSecrets(p.secretsOrigin())
		if refuse {
			got = "refused: " + got
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhichCiphertextsAHostRemembers(t *testing.T) {
	type list = []host.Ciphertext
	ours, old, retired := inPlace("ours"), inPlace("old"), replacedBy("old", ourRunner, "topic")
	revoked, theirs := replacedBy("ours", colleague, "other"), replacedBy("old", colleague, "other")
	onMain := func(p *Plan) { p.Source.Branch = host.MainBranch }
	removes := func(p *Plan) { p.Node.Secrets = nil }
	behind := func(p *Plan) {
		p.Host.SecretFacts.Origin.Deployer, p.Lineage[SecretsLineage] = colleague, Lineage{Ancestry: verdict.Behind}
	}
	spares := func(p *Plan) {
		p.Goal, p.Host.Secrets = GoalSecrets, append(p.Host.Secrets, host.Secret{Name: "mail", State: host.SecretMissing})
	}
	type changes = []func(*Plan)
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
		"a value without a file":    {host.SecretChanged, list{old}, changes{func(p *Plan) { p.Ciphertexts = nil }}, list{retired}},

		"a rotation on the main branch": {host.SecretChanged, list{old}, changes{onMain}, list{mergedAt(replacedBy("old", ourRunner, host.MainBranch), committed), ours}},
		"the main branch follows":       {host.SecretSame, list{theirs, inPlace("same"), ours}, changes{onMain}, list{mergedAt(theirs, committed), inPlace("same"), ours}},
		"it has followed before":        {host.SecretSame, list{mergedAt(theirs, time.Unix(1, 0)), ours}, changes{onMain}, list{mergedAt(theirs, time.Unix(1, 0)), ours}},
		"with uncommitted changes":      {host.SecretSame, list{theirs, ours}, changes{onMain, func(p *Plan) { p.Source.Revisions["web"].Dirty = true }}, list{theirs, ours}},

		"back to a replaced value":               {host.SecretChanged, list{theirs, revoked, inPlace("newer")}, nil, list{theirs, ours}},
		"back to one that seems in place":        {host.SecretChanged, list{ours, inPlace("newer")}, nil, list{ours}},
		"a refill with a value that we replaced": {host.SecretMissing, list{replacedBy("ours", ourRunner, "topic"), inPlace("newer")}, nil, list{ours}},
		"a refill with a revoked value":          {host.SecretMissing, list{revoked, inPlace("newer")}, nil, list{revoked, inPlace("newer")}},
		"a refill from an old checkout":          {host.SecretMissing, list{inPlace("newer")}, changes{behind}, list{inPlace("newer")}},
		"an old checkout has the value":          {host.SecretSame, list{old}, changes{behind}, list{old, ours}},
		"it is left to the colleague":            {host.SecretChanged, list{inPlace("newer")}, changes{behind, spares}, list{inPlace("newer")}},

		"a removed secret":                {host.SecretExtra, list{old}, changes{removes}, list{retired}},
		"removed on the main branch":      {host.SecretExtra, list{old}, changes{removes, onMain}, nil},
		"an old checkout doesn't know it": {host.SecretExtra, list{old}, changes{removes, behind}, list{old}},
	} {
		p := planWithCiphertexts(c.state, c.known...)
		for _, change := range c.changes {
			change(p)
		}
		if diff := cmp.Diff(c.want, p.nextCiphertexts()); diff != "" {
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
		got := planWithCiphertexts(host.SecretChanged, known...).nextCiphertexts()
		if len(got) != c.want || !slices.Contains(got, known[len(known)-1]) {
			t.Errorf("%s: got %d, want the newest %d", c.history, len(got), c.want)
		}
	}
}
