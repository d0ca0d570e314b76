package secrets

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file keeps an old checkout from undoing a colleague's change of the secrets.

// recordName stands for the secrets where package verdict expects a system.
const recordName = "secrets"

// versioned are the secrets that the deploy removes, or replaces with a value from the flake. Other values don't age with a checkout.
func (in *Input) versioned() []string {
	return append(lists.Filter(in.secretsIn(host.SecretChanged), in.inFlake), in.secretsIn(host.SecretExtra)...)
}

// theirRecord is that of the deploy whose secrets this one may undo. Earlier releases wrote only the system's record.
func (in *Input) theirRecord() *host.Stamp {
	switch {
	case in.Source == nil || !in.Job.ProtectsOthersWork || !in.Job.Places:
		return nil
	case in.Host.Origin != nil:
		return in.Host.Origin
	case !in.due():
		return nil
	}
	for _, record := range in.Host.SystemRecords {
		if record.System == in.Host.Running && record.Deployed != nil {
			return record.Deployed
		}
	}
	return nil
}

// replacement compares our revision with a deploy record. It leaves out ReachedMain: that the main branch has moved on must not
// bring back a leaked value.
func (in *Input) replacement(theirs *host.Stamp) verdict.Replacement {
	ours := in.Source
	return verdict.Replacement{
		Theirs: host.Origin{System: recordName, Deployed: theirs},
		We:     ours.Deployer, Revision: ours.Revision, Branch: ours.Branch,
		Ancestry: ours.Ancestry, Matches: ours.Matches,
	}
}

// comparison says whether our revision may lack the changes of a deploy.
type comparison struct {
	isBehind bool
	// why explains that. Otherwise it is the doubt that remains, and hasDoubt says whether there is any.
	why      string
	hasDoubt bool
}

// compare asks the commits first. If git can't tell how they are related, the digests of the encrypted files count too.
func (in *Input) compare(theirs *host.Stamp) comparison {
	isBehind, why := verdict.Undoes(in.replacement(theirs))
	byCommits := comparison{isBehind: isBehind, why: why, hasDoubt: why != ""}
	if in.Source.Ancestry != verdict.Untold {
		return byCommits
	}
	if revoked := in.revokedValues(); len(revoked) > 0 {
		return comparison{isBehind: true, why: flakeHas(revoked)}
	}
	// On the main branch this is a revert, but another branch may just be older than the rotation.
	replaced := in.ourValues(host.SecretChanged, host.Ciphertext.IsReplaced)
	mayBeOlder := len(replaced) > 0 && in.Source.Branch != host.MainBranch
	if mayBeOlder && !byCommits.hasDoubt {
		return comparison{isBehind: isBehind, why: bringsBack(replaced), hasDoubt: true}
	}
	return byCommits
}

// isBehind reports whether our revision may lack the last change of the host's secrets.
func (in *Input) isBehind() bool {
	theirs := in.theirRecord()
	return theirs != nil && in.compare(theirs).isBehind
}

// spared lets the verb secrets repair or renew some secrets from an old checkout, by leaving the versioned ones alone.
func (in *Input) spared() []string {
	if !in.Job.Alone || in.Job.MayOverwrite || !in.isBehind() {
		return nil
	}
	versioned := in.versioned()
	hasOtherWork := len(in.secretsIn(host.SecretMissing, host.SecretUnproven, host.SecretChanged, host.SecretExtra)) > len(versioned)
	// A job that renews a value finds it unchanged on most days.
	mayRenew := slices.ContainsFunc(in.secretsIn(host.SecretSame), func(name string) bool { return !in.inFlake(name) })
	if !hasOtherWork && !mayRenew {
		return nil
	}
	return versioned
}

// checkOverwrite refuses a deploy that would undo a colleague's change. A missing secret is filled in even with a revoked value.
func (in *Input) checkOverwrite() (check verdict.Check) {
	theirs := in.theirRecord()
	if theirs == nil {
		return check
	}
	if revoked := in.ourValues(host.SecretMissing, in.isRevoked); len(revoked) > 0 {
		check.Notes = append(check.Notes, revokedRefillNote(revoked))
	}
	names := in.versioned()
	if len(names) == 0 {
		return check
	}
	c := in.compare(theirs)
	conflict := conflict{names: names, theirs: theirs, why: c.why}
	switch {
	case !c.isBehind:
		if c.hasDoubt {
			check.Notes = append(check.Notes, conflict.doubtNote())
		}
	case in.Job.MayOverwrite:
		check.Notes = append(check.Notes, conflict.overwritingNote())
	case len(in.spared()) > 0:
		check.Notes = append(check.Notes, conflict.sparedNote())
	default:
		check.Refusal = refusal(conflict.reason(), cause.Cause{Kind: cause.OthersWork, Subject: in.Source.PullIn})
	}
	return check
}
