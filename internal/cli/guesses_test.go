package cli

import (
	"regexp"
	"strings"
	"testing"
)

func TestGuessesLeadSomewhere(t *testing.T) {
	for line, want := range map[string]string{
		"switch web -u":                  "nix flake update",
		"switch web --update":            "nix flake update",
		"switch -H web":                  "deploy-ssh switch --on web\n",
		"os switch -H web":               "deploy-ssh switch --on web --local\n",
		"gc web --keep-since 7d":         "deploy-ssh gc NODE --keep-days DAYS",
		"plan -out=fleet.plan":           "write --out,",
		"plan -detailed-exitcode":        "write --detailed-exitcode,",
		"apply -skip-offline":            "write --skip-offline,",
		"apply web --hostname h.invalid": "deploy-ssh apply web --target-host h.invalid\n",
		"apply web --ssh-user ann":       "--target-host USER@HOST",
		"restart web nginx":              "deploy-ssh exec NODE --root -- systemctl restart UNIT",
		"reboot web":                     "this deploys",
	} {
		if code, _, errs := run(t, strings.Fields(line)...); code != 2 || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d, want 2 and %q:\n%s", line, code, want, errs)
		}
	}
}

func TestPlanFileAsAnArgument(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	f.run(t, nil, "plan --out fleet.plan")
	for _, file := range []string{"fleet.plan", "./fleet.plan"} {
		f.says(t, "apply "+file, 2, "\n  deploy-ssh apply --plan "+file+"\n")
	}
	f.says(t, "apply fleet.plan --goal push", 2, "--plan fleet.plan …\n")
	if _, _, errs, _ := f.run(t, nil, "apply flake.nix"); strings.Contains(errs, "saved plan") {
		t.Error(errs)
	}
}

func TestHelpPrintsOptionalValuesAsTheyAreTyped(t *testing.T) {
	var all string
	for _, v := range verbs() {
		_, out, _ := run(t, v.name, "--help", "all")
		all += out
	}
	if wrong := regexp.MustCompile(`--\S+ \S+\[=`).FindAllString(all, -1); wrong != nil || !strings.Contains(all, "--reboot[=WHEN]") {
		t.Errorf("want flags such as --reboot[=WHEN], got %q", wrong)
	}
}
