package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// fingerprintFlag is the hidden flag of apply for the module tofu/flake. With the value [printFingerprint], apply only prints
// the node's [pipeline.Fingerprint]. With the whole digest from that answer, it deploys the node unless that has changed.
const (
	fingerprintFlag  = "fingerprint"
	printFingerprint = "print"
)

// applyFingerprinted is apply with [fingerprintFlag].
func (f *applyFlags) applyFingerprinted(ctx context.Context, p Process) error {
	if dir := pipeline.CopiesWorkDir(ctx, p.deployer(), f.ref); dir != "" {
		return fmt.Errorf("OpenTofu's state would be readable in the Nix store\n"+
			"  Nix copies %s there, including the state in this folder\n"+
			"  keep the flake in git, have git ignore the state, and don't use a path: URL", dir)
	}
	f.job.Deploy.RemoteEval = new(false) // a plan contacts no host, and the deploy reuses its evaluation
	if f.fingerprint != printFingerprint {
		f.source.Fingerprint = &f.fingerprint
		return f.deploy(ctx, p)
	}
	f.describesUses = true // OpenTofu hides a plan's notes, so the deploy must still give this one
	m, err := f.load(ctx, p)
	if place, output, _ := strings.Cut(f.ref, "#"); output != "" && flake.LacksOutput(err, f.ref) {
		return fmt.Errorf("the flake has no output %q\n  the module's `name` selects the node, so write\n  flake = %q", output, cmp.Or(place, "."))
	}
	if err != nil {
		return err
	}
	defer m.Close()
	answer, err := m.EvaluateFingerprint(ctx)
	if err != nil {
		return err
	}
	return printJSON(p.Stdout, answer)
}

// hintAtModule says how to follow the advice of a failed deploy under OpenTofu.
func hintAtModule(p Process, err error) {
	code, hasResult := errors.AsType[exitCode](err)
	if hasResult && int(code) != verdict.ExitInterrupted && p.deployer().UnderOpenTofu() {
		say(p.Stderr, "hint: with OpenTofu, flags go in the module's `flags`\n"+
			"  Its inputs, such as `host` and `key`, win over the map and the environment.\n"+
			"  To run deploy-ssh by hand, start it in OpenTofu's folder, and pass the same\n"+
			"  values in DEPLOY_SSH_OVERLAY.")
	}
}
