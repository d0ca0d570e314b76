package closure

import (
	"context"
	"runtime"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
)

const loaderLimit = 30 * time.Second

// loaderScripts has a token for each of the scripts of [Engine.InspectLoader] that runs. A large fleet would otherwise start dozens at once.
var loaderScripts = make(chan struct{}, runtime.NumCPU())

// InspectLoader reads which boot loader a system in the deployer's store installs, and what it needs on a boot partition. It
// uses the script that hosts run, which is why [Inspect] leaves this out. What it can't read stays unknown.
func (e Engine) InspectLoader(ctx context.Context, toplevel string) (host.BootLoader, bootmenu.Layout) {
	loaderScripts <- struct{}{}
	defer func() { <-loaderScripts }()
	ctx, cancel := context.WithTimeout(ctx, loaderLimit)
	defer cancel()
	script := probe.LoaderOf(toplevel)
	answer, _ := e.Runner.Run(ctx, child.Command{Name: "/bin/sh", Stdin: strings.NewReader(script)}) // a layout that is cut off isn't complete
	return parseLoader(string(answer.Stdout))
}

func parseLoader(answer string) (host.BootLoader, bootmenu.Layout) {
	return host.ParseBootLoader(valuesIn("\n" + answer)("loader")), bootmenu.Parse(answer)
}
