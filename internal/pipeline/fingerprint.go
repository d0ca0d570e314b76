package pipeline

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Fingerprint identifies what a deploy of one node would put on its host. It is the same in every checkout and revision
// with that node. OpenTofu keeps it in its state, so it never depends on the plain value of a secret.
type Fingerprint struct {
	// Toplevel is the store path of the system; empty for a node without one.
	Toplevel       string `json:"toplevel"`
	Specialisation string `json:"specialisation"`
	// Profiles, Steps and Secrets are digests.
	Profiles string `json:"profiles"`
	Steps    string `json:"steps"`
	Secrets  string `json:"secrets"`
	// Whole is a digest of the other fields and of the map's settings for the node, such as its address. A change of those
	// settings needs no deploy, but it outdates a plan.
	Whole string `json:"whole"`
}

// EvaluateFingerprint evaluates the selected node of a loaded map. It builds nothing, reads no secret and contacts no host.
func (p *Pipeline) EvaluateFingerprint(ctx context.Context) (Fingerprint, error) {
	if err := p.evaluateAll(ctx); err != nil {
		return Fingerprint{}, err
	}
	return p.nodeFingerprint(ctx)
}

// checkFingerprint ends a run whose node is no longer the one that OpenTofu has planned.
func (p *Pipeline) checkFingerprint(ctx context.Context) error {
	now, err := p.nodeFingerprint(ctx)
	if err != nil || now.Whole == *p.Source.Fingerprint {
		return err
	}
	return fmt.Errorf("node %s has changed since the plan, so its host was left alone\n"+
		"  run tofu apply again, with a new plan\n"+
		"  if OpenTofu writes a file of the flake, add that to the module's depends_on", p.Nodes[0].Name)
}

func (p *Pipeline) nodeFingerprint(ctx context.Context) (Fingerprint, error) {
	if p.Flake == nil || len(p.Nodes) != 1 {
		return Fingerprint{}, errors.New("the module deploys one node of a flake; remove the flags that select others")
	}
	if problems := unevaluated(p.Nodes); len(problems) > 0 {
		return Fingerprint{}, errors.New(problems[0])
	}
	n := p.Nodes[0]
	// What a flag leaves out must not count as deployed once that flag is gone.
	if p.SkipsSecrets() {
		n.Secrets = nil
	}
	if p.Job.NoSteps {
		n.Before, n.DuringReboot, n.After = nil, nil, nil
	}
	d, err := p.newDigester(ctx, n)
	if err != nil {
		return Fingerprint{}, err
	}
	f := Fingerprint{
		Toplevel: n.Toplevel.String(),
		Profiles: d.digest(withoutDerivations(n.Profiles)),
		Steps:    d.digest(d.steps(n.Before), d.steps(n.DuringReboot), d.steps(n.After), n.Facts),
		Secrets:  d.digest(d.secrets(n.Secrets)),
	}
	if name := n.Deploy.Specialisation; name != nil {
		f.Specialisation = cmp.Or(*name, "(the base system)")
	}
	f.Whole = d.digest(f, ownSettings(p.Flake.Map, n.Name))
	return f, nil
}

// hiveRoot returns the checkout of a hive.nix, which Nix evaluates in place; empty for a flake.
func (p *Pipeline) hiveRoot(ctx context.Context) string {
	if !p.Flake.Hive {
		return ""
	}
	dir, _ := filepath.Abs(filepath.Dir(p.Path(p.Flake.Map.Ref)))
	git := checkout.Checkout{Local: p.Local(), Dir: dir}
	top, _, _ := git.Place(ctx)
	return cmp.Or(top, real(dir))
}

// ownSettings returns where and how the map itself deploys a node. The module's inputs are unknown during a plan.
func ownSettings(m nodemap.Map, name string) string {
	n := m.Nodes[slices.IndexFunc(m.Nodes, func(n nodemap.Node) bool { return n.Name == name })]
	all := []any{m.Defaults, m.Deploy, n.Host, n.FallbackHosts, n.Local, n.SSH, n.Deploy, n.Expect, n.IgnoreUnits}
	if t := n.Theirs; t != nil { // without the user, who may be whoever runs the command
		written := t.Deploy
		written.UnlessUpgraded = nil // our default, and nothing that the flake says
		all = append(all, t.SSH.Host, t.SSH.Port, t.SSH.Options, written)
	}
	if e := n.Extension; e != nil {
		login := e.SSH
		login.Host = cmp.Or(login.Host, e.Host)
		all = append(all, e.FallbackHosts, login, e.Deploy)
	}
	text, _ := json.Marshal(all) // all settings came as JSON
	return withoutHashes(string(text))
}

// withoutDerivations leaves out how profiles are built, because different derivations can have the same output.
func withoutDerivations(profiles []nodemap.Profile) (all []nodemap.Profile) {
	for _, profile := range profiles {
		profile.DrvPath = storepath.Path{}
		profile.Needs = nil
		all = append(all, profile)
	}
	return all
}

var storeHash = regexp.MustCompile(`/([0-9a-z]{32}-)+`)

// withoutHashes removes the hashes from store paths, each of which is a digest of a file's content.
func withoutHashes(text string) string { return storeHash.ReplaceAllString(text, "/") }

// digester makes the digests of a [Fingerprint].
type digester struct {
	hiveRoot string
	// outputs are the store paths that have no content before the build, and so count by their names.
	outputs []string
	// ciphertexts has the digests of the other age files, by path.
	ciphertexts map[string]string
}

func (p *Pipeline) newDigester(ctx context.Context, n nodemap.Node) (*digester, error) {
	d := &digester{hiveRoot: p.hiveRoot(ctx), ciphertexts: map[string]string{}}
	for _, need := range slices.Concat(n.Needs, n.ProfileNeeds()) {
		if !need.Path.IsZero() && !need.DrvPath.IsZero() {
			d.outputs = append(d.outputs, need.Path.String())
		}
	}
	for place, source := range n.SecretPlaces() {
		isOutput := slices.ContainsFunc(d.outputs, func(path string) bool { return strings.HasPrefix(source.Age, path) })
		if source.Age == "" || isOutput {
			continue
		}
		text, err := vault.Ciphertext(ctx, p.Local(), source.Age)
		if err != nil {
			return nil, fmt.Errorf("%s of node %s: %s: %w", place, n.Name, source.Age, err)
		}
		d.ciphertexts[source.Age] = fmt.Sprintf("%x", sha256.Sum256(text))
	}
	return d, nil
}

func (d *digester) digest(values ...any) string {
	encoded, _ := json.Marshal(values) // all settings came as JSON
	text := string(encoded)
	if d.hiveRoot != "" {
		text = strings.NewReplacer(d.hiveRoot+"/", "./", d.hiveRoot+`"`, `."`).Replace(text)
	}
	for _, path := range d.outputs { // a fetched source would pass for a copy of the flake
		text = strings.ReplaceAll(text, path, "output:"+filepath.Base(path))
	}
	sum := sha256.Sum256([]byte(fingerprint(json.RawMessage(text))))
	return fmt.Sprintf("%x", sum[:16])
}

// source returns a stand-in in which an encrypted file counts by its ciphertext, and any other source by its file or program.
func (d *digester) source(s nodemap.Source) nodemap.Source {
	s.Age = cmp.Or(d.ciphertexts[s.Age], s.Age)
	s.File = withoutHashes(s.File)
	if len(s.Command) > 0 { // its arguments may be the value itself
		s.Command = []string{withoutHashes(s.Program())}
	}
	return s
}

func (d *digester) secrets(secrets map[string]nodemap.Secret) map[string]nodemap.Secret {
	all := map[string]nodemap.Secret{}
	for name, secret := range secrets {
		secret.Source = d.source(secret.Source)
		all[name] = secret
	}
	return all
}

func (d *digester) steps(steps []nodemap.Step) (all []nodemap.Step) {
	for _, step := range steps {
		step.Stdin = d.text(step.Stdin)
		if step.Put != nil {
			step.Put = new(*step.Put)
			step.Put.Text = d.text(step.Put.Text)
		}
		all = append(all, step)
	}
	return all
}

func (d *digester) text(text nodemap.Text) nodemap.Text {
	text = slices.Clone(text)
	for i, part := range text {
		if part.Secret != nil {
			text[i].Secret = new(d.source(*part.Secret))
		}
	}
	return text
}
