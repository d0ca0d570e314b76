package job

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Without git's history, a newer commit may still have a value that a colleague has replaced because it leaked. This file
// recognises such a value by the digest of its encrypted file.

// keptCiphertexts is how many a host remembers for each secret, unless the older ones still protect a rotation.
const keptCiphertexts = 16

// ownCiphertext returns what the host remembers about our file for a secret. The digest is empty if it has no encrypted file.
func (p *Plan) ownCiphertext(name string) (c host.Ciphertext, isKnown bool) {
	digest := p.Ciphertexts[p.Node.Secrets[name].Age]
	for _, c := range p.Host.SecretFacts.Ciphertexts {
		if c.Secret == name && c.Digest == digest {
			return c, true
		}
	}
	return host.Ciphertext{Secret: name, Digest: digest}, false
}

// isRevoked reports whether somebody else has replaced our value, and we may not know of that.
func (p *Plan) isRevoked(c host.Ciphertext) bool {
	we, revision := p.Source.Deployer, p.Source.Revisions[p.Node.Name]
	isSamePerson := c.ReplacedBy.User == we.User && c.ReplacedBy.Author == we.Author
	isSamePipeline := isSamePerson && c.Branch != "" && c.Branch == p.Source.Branch
	switch {
	case !c.IsReplaced() || c.ReplacedBy == we:
		return false
	case !c.Merged.IsZero():
		return revision != nil && revision.Committed.Before(c.Merged)
	}
	return !isSamePipeline
}

// replacedValues says who has replaced our values of the secrets in this state; empty if none of them counts.
func (p *Plan) replacedValues(state host.SecretState, counts func(host.Ciphertext) bool) string {
	var all []string
	for _, name := range p.secretsIn(state) {
		if c, _ := p.ownCiphertext(name); counts(c) {
			all = append(all, "the value of "+name+" that "+c.ReplacedBy.String()+" has replaced")
		}
	}
	return strings.Join(all, ", and ")
}

// undoesSecrets is [verdict.Undoes] for the secrets.
func (p *Plan) undoesSecrets(theirs host.Origin) (refuse bool, why string) {
	r := p.replacement(theirs)
	refuse, why = verdict.Undoes(r)
	if r.Ancestry != verdict.Untold {
		return refuse, why
	}
	wasRemoved := func(c host.Ciphertext) bool {
		return p.isRevoked(c) && !slices.Contains(p.Host.SecretFacts.Declared, c.Secret)
	}
	if values := cmp.Or(p.replacedValues(host.SecretChanged, p.isRevoked), p.replacedValues(host.SecretMissing, wasRemoved)); values != "" {
		return true, "your flake has " + values
	}
	// On the main branch this is a revert, but another branch may just be older than the rotation.
	if values := p.replacedValues(host.SecretChanged, host.Ciphertext.IsReplaced); values != "" && why == "" && r.Branch != host.MainBranch {
		why = "this deploy brings back " + values
	}
	return refuse, why
}

// nextCiphertexts are those that the host is to remember if the deploy succeeds.
func (p *Plan) nextCiphertexts() (all []host.Ciphertext) {
	bySecret := map[string][]host.Ciphertext{}
	isBehind := p.behindOnSecrets()
	for _, c := range p.Host.SecretFacts.Ciphertexts {
		bySecret[c.Secret] = append(bySecret[c.Secret], c)
	}
	for _, name := range p.Undeclared(slices.Collect(maps.Keys(bySecret))) {
		if !isBehind && !p.isOthersSecret(name) { // a removed secret counts as replaced, until the main branch lacks it too
			removed := p.withInPlace(bySecret[name], host.Ciphertext{}, true)
			bySecret[name] = slices.DeleteFunc(removed, func(c host.Ciphertext) bool { return !c.Merged.IsZero() })
		}
	}
	rotated, spared, missing := p.RotatedSecrets(), p.SparedSecrets(), p.secretsIn(host.SecretMissing)
	for name := range p.Node.Secrets {
		ours, isKnown := p.ownCiphertext(name)
		isMissing := slices.Contains(missing, name)
		isOutdated := p.isRevoked(ours) || slices.Contains(spared, name) || isMissing && isBehind
		if isRotated := slices.Contains(rotated, name); isRotated || !isOutdated {
			bySecret[name] = p.withInPlace(bySecret[name], ours, isRotated || isMissing && !isKnown)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(bySecret)) {
		all = append(all, bySecret[name]...)
	}
	return all
}

// withInPlace updates the ciphertexts of a secret for a host that has our value. Unless that is new, the other files in place
// have the same value, encrypted again.
func (p *Plan) withInPlace(known []host.Ciphertext, ours host.Ciphertext, isNew bool) (all []host.Ciphertext) {
	revision := p.Source.Revisions[p.Node.Name]
	isOnMain := p.Source.Branch == host.MainBranch && revision.CleanCommit() != ""
	goesBack := ours.IsReplaced() || isNew && slices.Contains(known, ours)
	for _, c := range known {
		isUndone := goesBack && !c.IsReplaced() // going back to an old value says nothing against the newer one
		if c.Digest == ours.Digest || isUndone {
			continue
		}
		if isNew && !c.IsReplaced() {
			c.ReplacedBy, c.Branch = p.Source.Deployer, p.Source.Branch
		}
		if isOnMain && c.IsReplaced() && c.Merged.IsZero() {
			c.Merged = revision.Committed.UTC()
		}
		all = append(all, c)
	}
	for len(all) >= keptCiphertexts && !all[0].Merged.IsZero() {
		all = all[1:]
	}
	if ours.Digest != "" {
		all = append(all, host.Ciphertext{Secret: ours.Secret, Digest: ours.Digest})
	}
	return all
}
