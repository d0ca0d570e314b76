package secrets

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Without git's history, a newer commit may still have a value that a colleague has replaced because it leaked. This file
// recognises such a value by the digest of its encrypted file.

// keptCiphertexts is how many a host remembers for each secret, unless the older ones still protect a rotation.
const keptCiphertexts = 16

// ourCiphertext returns what the host remembers about our file for a secret. The digest is empty if it has no encrypted file.
func (in *Input) ourCiphertext(name string) (c host.Ciphertext, isKnown bool) {
	digest := in.Source.Digests[in.Node.Secrets[name].Age]
	for _, c := range in.Host.Ciphertexts {
		if c.Secret == name && c.Digest == digest {
			return c, true
		}
	}
	return host.Ciphertext{Secret: name, Digest: digest}, false
}

// isRevoked reports whether somebody else has replaced a value, and we may not know of that.
func (in *Input) isRevoked(c host.Ciphertext) bool {
	we, revision := in.Source.Deployer, in.Source.Revision
	isSamePerson := c.ReplacedBy.User == we.User && c.ReplacedBy.Author == we.Author
	isSameBranch := c.Branch != "" && c.Branch == in.Source.Branch
	isSamePipeline := isSamePerson && isSameBranch
	switch {
	case !c.IsReplaced() || c.ReplacedBy == we:
		return false
	case !c.Merged.IsZero():
		return revision != nil && revision.Committed.Before(c.Merged)
	}
	return !isSamePipeline
}

// ourValues returns our ciphertexts of the secrets in this state, as far as they count.
func (in *Input) ourValues(state host.SecretState, counts func(host.Ciphertext) bool) (all []host.Ciphertext) {
	for _, name := range in.secretsIn(state) {
		if c, _ := in.ourCiphertext(name); counts(c) {
			all = append(all, c)
		}
	}
	return all
}

// revokedValues are those that the deploy would put in the place of newer ones, or else bring back after their removal.
func (in *Input) revokedValues() []host.Ciphertext {
	if revoked := in.ourValues(host.SecretChanged, in.isRevoked); len(revoked) > 0 {
		return revoked
	}
	wasRemoved := func(c host.Ciphertext) bool { return in.isRevoked(c) && !slices.Contains(in.Host.Declared, c.Secret) }
	return in.ourValues(host.SecretMissing, wasRemoved)
}

// nextCiphertexts are those that the host is to remember if the deploy succeeds.
func (in *Input) nextCiphertexts() (all []host.Ciphertext) {
	bySecret := map[string][]host.Ciphertext{}
	for _, c := range in.Host.Ciphertexts {
		bySecret[c.Secret] = append(bySecret[c.Secret], c)
	}
	isBehind := in.isBehind()
	for _, name := range Undeclared(in.Node, slices.Collect(maps.Keys(bySecret))) {
		if !isBehind && !in.belongsToAnotherMap(name) { // a removed secret counts as replaced, until the main branch lacks it too
			removed := in.withInPlace(bySecret[name], host.Ciphertext{}, true)
			bySecret[name] = slices.DeleteFunc(removed, func(c host.Ciphertext) bool { return !c.Merged.IsZero() })
		}
	}
	rotated := in.rotated()
	spared := in.spared()
	missing := in.secretsIn(host.SecretMissing)
	for name := range in.Node.Secrets {
		ours, isKnown := in.ourCiphertext(name)
		isRotated := slices.Contains(rotated, name)
		isMissing := slices.Contains(missing, name)
		isOldRefill := isMissing && isBehind
		isNewRefill := isMissing && !isKnown
		isOutdated := in.isRevoked(ours) || slices.Contains(spared, name) || isOldRefill
		if isRotated || !isOutdated {
			bySecret[name] = in.withInPlace(bySecret[name], ours, isRotated || isNewRefill)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(bySecret)) {
		all = append(all, bySecret[name]...)
	}
	return all
}

// withInPlace updates the ciphertexts of a secret for a host that has our value. Unless that is new, the other files in place
// have the same value, encrypted again.
func (in *Input) withInPlace(known []host.Ciphertext, ours host.Ciphertext, isNew bool) (all []host.Ciphertext) {
	source := in.Source
	isOnMain := source.Branch == host.MainBranch && source.Revision.CleanCommit() != ""
	isRevert := ours.IsReplaced() || (isNew && slices.Contains(known, ours))
	for _, c := range known {
		isUndone := isRevert && !c.IsReplaced() // a return to an old value says nothing against the newer one
		if c.Digest == ours.Digest || isUndone {
			continue
		}
		if isNew && !c.IsReplaced() {
			c.ReplacedBy = source.Deployer
			c.Branch = source.Branch
		}
		if isOnMain && c.IsReplaced() && c.Merged.IsZero() {
			c.Merged = source.Revision.Committed.UTC()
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
