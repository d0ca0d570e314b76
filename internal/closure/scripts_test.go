package closure

import (
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// All scripts are clean as they run. They are static, so their variants differ only in the values
// of variables.
func TestScripts(t *testing.T) {
	inputs := (Engine{}).questions([]narinfo.NarInfo{{StorePath: nartest.Small}}, shortCacheWait)
	for _, name := range []string{"run", "needs", "against", "roots", "toplevel", "damaged", "missing", "wanted", "config", "ample", "greeting", "unpack", "window_log", "batches",
		"patches", "port", "user", "inner_port", "host_keys", "key_size", "unasked"} {
		inputs[name] = "x"
	}
	for name, text := range map[string]string{
		"ask":      program("ask.sh", inputs),
		"survey":   program("survey.sh", inputs),
		"lacking":  program("lacking.sh", inputs),
		"verify":   program("verify.sh", inputs),
		"repair":   program("repair.sh", inputs),
		"receive":  program("receive.sh", inputs),
		"fetch":    program("fetch.sh", inputs),
		"dump":     program("dump.sh", inputs),
		"build":    Build{Logs: true}.text(Order{System: nodemap.Need{Path: storepath.MustParse(nartest.Small), DrvPath: storepath.MustParse(nartest.Small + ".drv"), Output: "out"}}),
		"system":   systemText(nartest.Small),
		"release":  Release{Job: Job{Toplevel: nartest.Small}, KeepFor: "web"}.text(),
		"bases":    program("bases.sh", nil),
		"link":     program("link.sh", nil),
		"download": downloadText([]string{"https://cache"}, nartest.Small),
		"held up":  program("lockholder.sh", nil),
	} {
		tooltest.CheckScript(t, name, text)
	}
}
