package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// callerProgramVariable is the input `program` of an OpenTofu module, which may not be on the PATH.
const callerProgramVariable = "DEPLOY_CALLER_PROGRAM"

// callOfModule adapts a call by an OpenTofu module, so that the suggested commands work in OpenTofu's folder. They carry the
// module's inputs in the overlay. Only OpenTofu repeats the deploy itself, because its state has to know.
func callOfModule(p Process, c advice.Call, ref string) advice.Call {
	overlay, caller := p.getenv(settings.KeyOverlay), p.getenv(pipeline.CallerVariable)
	if c.Verb == "" || isPrivate(overlay) {
		return advice.Call{Caller: caller}
	}
	c.Caller = caller
	c.Repeats, c.Retries = false, false
	c.Program = settings.KeyOverlay + "=" + shell.Line(overlay) + " " + shell.Line(cmp.Or(p.getenv(callerProgramVariable), "deploy-ssh"))
	c.Variables = slices.DeleteFunc(c.Variables, func(name string) bool { return name == settings.KeyOverlay })
	if address := addressWithoutMap(p); ref == "" && address != "" {
		c.Flags = slices.DeleteFunc(c.Flags, func(f advice.Flag) bool { return f.Name == "store-path" })
		c.Flags = slices.Insert(c.Flags, 0, advice.Flag{Name: "target-host", Words: []string{"--target-host", address}})
		c.NoMap, c.Reaches, c.Bare = true, true, nil
	}
	return c
}

// addressWithoutMap returns the --target-host for the one node of the overlay. It is empty if a command with that flag would
// also read a map or ssh options, which the deploy of a store path hasn't used, or would take the name for NODE.PROFILE.
func addressWithoutMap(p Process) string {
	env, err := settings.ParseEnvironment(p.Env)
	readsMore := pipeline.HasFlake(p.deployer()) || pipeline.NearestHive(p.deployer()) != "" || p.getenv(settings.KeyFlake) != "" || p.getenv("NIX_SSHOPTS") != ""
	names := env.Names()
	if err != nil || readsMore || len(env.Maps) != 1 || len(names) != 1 || strings.Contains(names[0], ".") {
		return ""
	}
	return cmp.Or(env.Maps[0].Nodes[names[0]].Host, names[0])
}
