package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// checkLocal refuses the flags that contradict --local.
func (f *mapFlags) checkLocal() error {
	for _, other := range []struct {
		flag  string
		given bool
	}{{"all", f.nodes.All}, {"combined", f.source.Combined}, {"target-host", f.given("target-host")}} {
		if f.nodes.ThisMachine && other.given {
			return usageError{fmt.Errorf("--local can't be used with --%s: it selects only this machine, and uses no ssh", other.flag)}
		}
	}
	return nil
}

// machinePrompt decides about --local for a node that nothing ties to this machine. A run that can change the machine
// needs a yes, because no rollback timer would undo the wrong system. Turning rollout.ask off is not such a yes.
type machinePrompt struct {
	process Process
	// onlyNotes says that the run changes nothing, or that the user has passed --yes.
	onlyNotes bool
	// hasYesFlag says that the verb accepts --yes, and deploys that it is apply.
	hasYesFlag, deploys bool
}

func (d machinePrompt) confirm(ctx context.Context, node, doubt string) error {
	p := d.process
	if d.onlyNotes {
		say(p.Stderr, "note: %s", doubt)
		return nil
	}
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err == nil {
		defer func() { _ = tty.Close() }()
	}
	if err != nil || !p.interactive() {
		remedy := "add --yes"
		if !d.hasYesFlag {
			remedy = "run this in a terminal, or set the node's expect.machineId"
		}
		return fmt.Errorf("--local: %s\n  if this machine is %s, %s", doubt, node, remedy)
	}
	defer p.display.pause()()
	say(tty, "%s", doubt)
	if d.deploys {
		say(tty, "a local deploy has no guard")
	}
	if !askYes(ctx, tty, "Is this machine "+node+"?") {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		say(p.Stderr, "cancelled; nothing was changed")
		return exitCode(verdict.ExitFailed)
	}
	return nil
}

// useSystemFlake lets --local outside any flake use the one that nixos-rebuild or darwin-rebuild would. As in those
// tools, flake.nix may be a link into the real flake.
func (f *mapFlags) useSystemFlake(p Process) {
	if !f.nodes.ThisMachine || f.namesFlake || f.source.Plan != nil || f.ref != nodemap.DefaultFlake {
		return
	}
	if pipeline.HasFlake(p.deployer()) || pipeline.NearestHive(p.deployer()) != "" {
		return
	}
	dir := "/etc/nixos"
	if local.This().Mac {
		dir = "/etc/nix-darwin"
	}
	if file, err := filepath.EvalSymlinks(filepath.Join(dir, "flake.nix")); err == nil {
		f.ref = filepath.Dir(file)
		say(p.Stderr, "note: there is no flake in this folder; using %s", f.ref)
	}
}

// elevation is the value of --elevate. It is nil without the flag, and empty for none.
type elevation nodemap.Elevation

func (*elevation) Type() string { return "string" }

func (e *elevation) String() string {
	if *e != nil && len(*e) == 0 {
		return "none"
	}
	return nodemap.Elevation(*e).String()
}

func (e *elevation) Set(program string) error {
	switch program {
	case nodemap.Sudo, nodemap.Doas, nodemap.Run0, nodemap.Su:
		*e = elevation{{Program: program}}
	case "none":
		*e = elevation{}
	default:
		return errors.New("write sudo, doas, run0, su or none")
	}
	return nil
}
