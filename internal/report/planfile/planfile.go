// Package planfile reads and writes plans that are applied later.
//
// It is pure: text in, values out. It refuses a file that is incomplete, was edited, or has another
// kind or version. Before a plan is applied, its hosts are compared with it again.
package planfile

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// kind and version are in every plan file. A new field needs no new version, because [Decode] reports a field that it
// doesn't know as coming from a newer program. A field that is removed or changes its meaning does need one.
const (
	kind    = "deploy-ssh plan"
	version = 5
)

// MaxAge is how old a plan may be to be applied.
const MaxAge = 7 * 24 * time.Hour

// skew is how far another machine's clock may be ahead.
const skew = 10 * time.Minute

const indent = "  "

// Plan is what a plan file holds. It has no secret.
type Plan struct {
	// Program is the version of the program that made it.
	Program string    `json:"program"`
	Created time.Time `json:"created"`
	Source  Source    `json:"source"`
	// ClientConfig is the SHA-256 of the operator's ssh client configuration; empty without one.
	ClientConfig string `json:"clientConfig"`
	// Generations has the flags about specialisations, old generations and going back that the plan was made with.
	Generations nodemap.Deploy `json:"generations,omitzero"`
	// SealedBy names the key of the seals; see [Sealer].
	SealedBy string `json:"sealedBy,omitzero"`
	// Goal is the value of --goal. It is empty for an ordinary switch, which any goal may apply.
	Goal string `json:"goal,omitzero"`
	// Reboot is the value of --reboot; empty where the map decides.
	Reboot nodemap.Reboot `json:"reboot,omitzero"`
	// NoSecrets says that the plan leaves the secrets on hosts alone.
	NoSecrets bool `json:"noSecrets,omitzero"`
	// MaxUnavailable is left out of a plan without limits, which earlier releases can then apply.
	MaxUnavailable Limits `json:"maxUnavailable,omitzero"`
	Nodes          []Node `json:"nodes"`
}

// Limits are those of --max-unavailable and of the map's rollout.maxUnavailable.
type Limits struct {
	Flags rollout.Budget `json:"flags,omitempty"`
	Map   rollout.Budget `json:"map,omitempty"`
}

// IsZero reports whether there is no limit.
func (l Limits) IsZero() bool { return len(l.Flags)+len(l.Map) == 0 }

// Source says where the map came from. It doesn't contain the arguments for Nix, which can hold a
// token, only whether there were any.
type Source struct {
	// Ref is the flake reference; empty where the nodes came from the environment.
	Ref string `json:"ref"`
	// Dir is the directory to which the reference is relative.
	Dir string `json:"dir"`
	// Whole is whether the plan has all nodes of the map.
	Whole   bool `json:"whole"`
	NixArgs bool `json:"nixArgs"`
	// Combined is whether it deploys the one system of all nodes.
	Combined bool `json:"combined,omitempty"`
	Impure   bool `json:"impure"`
}

// Node is one node of a plan, with complete settings.
type Node struct {
	nodemap.Node
	// Planned is what the plan foresees, with the host as it was seen.
	Planned report.Planned `json:"planned"`
	// Revision is that of the flake that the system was made from; nil without one.
	Revision *host.Revision `json:"revision,omitzero"`
	// Seals are those of the node's secrets and files, by the places that need them.
	Seals map[string]string `json:"seals,omitzero"`
}

// BuiltProfiles are the node's profiles without derivations: like its system, they are built and only need a copy.
func (n Node) BuiltProfiles() (all []nodemap.Profile) {
	for _, p := range n.Profiles {
		needs := p.Needs
		p.DrvPath, p.Output, p.Needs = storepath.Path{}, "", nil
		for _, need := range needs {
			p.Needs = append(p.Needs, nodemap.Need{Path: need.Path})
		}
		all = append(all, p)
	}
	return all
}

// envelope is the file: the plan and its checksum, which guards against accidental edits, not
// against people.
type envelope struct {
	Kind    string          `json:"kind"`
	Version int             `json:"version"`
	Sum     string          `json:"sha256"`
	Plan    json.RawMessage `json:"plan"`
}

// Encode makes the text of a plan file.
func Encode(p Plan) ([]byte, error) {
	body, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(envelope{kind, version, sum(body), body}, "", indent)
	if err != nil {
		return nil, err
	}
	if err := input.Plan.Check(int64(len(text) + 1)); err != nil {
		return nil, fmt.Errorf("%w; plan fewer nodes with --on", err)
	}
	return append(text, '\n'), nil
}

// sum is the checksum of a plan's JSON without white space.
func sum(body []byte) string {
	digest := sha256.Sum256(body)
	return hex.EncodeToString(digest[:])
}

// canonical undoes what editors and formatters such as jq do to JSON: it removes white space, and escapes <, > and & again.
func canonical(text []byte) ([]byte, error) {
	var compact, escaped bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return nil, err
	}
	json.HTMLEscape(&escaped, compact.Bytes())
	return escaped.Bytes(), nil
}

// Decode reads a plan file. It refuses a plan that is too old at the time now.
func Decode(text []byte, now time.Time) (Plan, error) {
	var e envelope
	if err := one(text, &e, false); err != nil {
		return Plan{}, fmt.Errorf("it is not a plan of deploy-ssh, or not a complete one: %w", err)
	}
	switch {
	case e.Kind != kind:
		return Plan{}, errors.New("it is not a plan of deploy-ssh")
	case e.Version > version:
		return Plan{}, fmt.Errorf("its version is %d, made by a newer deploy-ssh; this one reads up to version %d, so upgrade, or plan again with this one", e.Version, version)
	case e.Version < 1:
		return Plan{}, fmt.Errorf("its version is %d, which no deploy-ssh writes", e.Version)
	}
	body, err := canonical(e.Plan)
	if err != nil || sum(body) != e.Sum {
		return Plan{}, errors.New("it was changed after it was made, or is damaged: its checksum is wrong; plan again")
	}
	var p Plan
	if e.Version == 1 {
		p, err = fromVersion1(body)
	} else {
		err = cmp.Or(one(body, &p, true), knownFlags(body))
	}
	// encoding/json has no type for this error.
	if field, ok := strings.CutPrefix(fmt.Sprint(err), "json: unknown field "); ok && e.Version == version {
		// The checksum is right, so the field is neither damage nor an edit.
		return Plan{}, fmt.Errorf("it was made by a newer deploy-ssh, and has the field %s that this one doesn't know; upgrade, or plan again with this one", field)
	}
	if err == nil {
		err = p.check()
	}
	if err != nil {
		return Plan{}, fmt.Errorf("its content is invalid: %w", err)
	}
	switch age := now.Sub(p.Created); {
	case age > MaxAge:
		return Plan{}, fmt.Errorf("it was made %s, which is more than %d days ago; plan again", report.When(p.Created), MaxAge/(24*time.Hour))
	case age < -skew:
		return Plan{}, fmt.Errorf("it was made in the future, %s; check the clocks", report.When(p.Created))
	}
	return p, nil
}

// knownFlags refuses unknown fields in [Plan.Generations]. Its type decodes itself, and would ignore them.
func knownFlags(body []byte) error {
	type plain nodemap.Deploy
	var p struct{ Generations json.RawMessage }
	if err := one(body, &p, false); err != nil || p.Generations == nil {
		return err
	}
	return one(p.Generations, new(plain), true)
}

// one decodes exactly one value.
func one(text []byte, into any, strict bool) error {
	d := json.NewDecoder(bytes.NewReader(text))
	if strict {
		d.DisallowUnknownFields()
	}
	if err := d.Decode(into); err != nil {
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return errors.New("it ends early")
		}
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("something follows its end")
	}
	return nil
}

// check refuses a plan that this version of the program can't have written.
func (p Plan) check() error {
	if len(p.Nodes) == 0 {
		return errors.New("it has no node")
	}
	seen := map[string]bool{}
	for _, n := range p.Nodes {
		switch {
		case n.Name == "" || strings.ContainsAny(n.Name, ", \t\n*?@"):
			return fmt.Errorf("%q is not a node's name", n.Name)
		case seen[n.Name]:
			return fmt.Errorf("the node %s is in it twice", n.Name)
		case n.Planned.Node != n.Name, n.Planned.Wanted != n.Toplevel.String():
			return fmt.Errorf("what was planned of the node %s is of another node or system", n.Name)
		}
		seen[n.Name] = true
	}
	return nil
}
