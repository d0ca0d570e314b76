package closure

import (
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

// All scripts are clean as they run. They are static, so their variants differ only in the values
// of variables.
func TestScripts(t *testing.T) {
	inputs := (Engine{}).questions([]narinfo.NarInfo{{StorePath: nartest.Small}}, true)
	for _, name := range []string{"run", "needs", "against", "roots", "toplevel", "damaged"} {
		inputs[name] = "x"
	}
	patches, _, err := patchCommand(Job{Toplevel: nartest.Small}, "substitute = true", nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"ask":      program("ask.sh", inputs),
		"survey":   program("survey.sh", inputs),
		"lacking":  program("lacking.sh", inputs),
		"verify":   program("verify.sh", inputs),
		"repair":   program("repair.sh", inputs),
		"direct":   directText(Job{Toplevel: nartest.Small}, packed{paths: nartest.Small, text: "AAAA", unpack: "cat"}),
		"realise":  realiseText(Job{Toplevel: nartest.Small}, nartest.Small, "substitute = true", false),
		"build":    Build{Logs: true}.text(Order{System: nodemap.Need{Path: storepath.MustParse(nartest.Small), DrvPath: storepath.MustParse(nartest.Small + ".drv"), Output: "out"}}),
		"system":   systemText(nartest.Small),
		"release":  Release{Job: Job{Toplevel: nartest.Small}, KeepFor: "web"}.text(),
		"own port": ownPortText(40000, "root"),
		"bases":    program("bases.sh", nil),
		"link":     program("link.sh", nil),
		"download": downloadText([]string{"https://cache"}, nartest.Small),
		"patch":    "patience=1\n" + patches,
		"held up":  program("lockholder.sh", nil),
	} {
		tooltest.CheckScript(t, name, text)
	}
}
