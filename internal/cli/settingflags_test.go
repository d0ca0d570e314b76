package cli

import (
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestEverySettingHasAFlag(t *testing.T) {
	isSet := map[string]bool{}
	for _, name := range settingNames(func(settingFlag) bool { return true }) {
		var f *applyFlags
		accepts := func(value string) bool {
			f = &applyFlags{}
			f.addForChecking(unsorted(), "")
			return f.set.Set(name, value) == nil
		}
		if !slices.ContainsFunc([]string{nodemap.UnlessUpgraded, "true", "7", "7s", "never", "firewall"}, accepts) {
			t.Errorf("check and explain don't take --%s", name)
		}
		for field, value := range reflect.ValueOf(f.job.Deploy).Fields() {
			isSet[nodemap.FieldName(field)] = isSet[nodemap.FieldName(field)] || !value.IsNil()
		}
	}
	for field := range reflect.TypeFor[nodemap.Deploy]().Fields() {
		isOnlyInTheMap := field.Name == "RestartStale"
		if !isSet[nodemap.FieldName(field)] && !isOnlyInTheMap {
			t.Errorf("no flag sets %s; add a row to settingFlags", field.Name)
		}
	}
}

func TestExplainSettings(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = { web = node "web"; db = node "db" // { deploy.reboot = "never"; }; }; }`)
	for _, tt := range []struct{ line, want string }{
		{"explain web --refuse-dangers --accept-danger firewall --accept-danger vpn", `(?s)acceptDangers +\[firewall vpn\] +the command line.*refuseDangers +true`},
		{"explain web --no-substitute --use-substitutes", `substitute +false`},
		{"explain web --specialisation a --no-specialisation=false", `specialisation +a `},
		{"explain web", `reboot +never .*allows a rescue`},
		{"explain db", `reboot +never .*forbids a rescue`},
		{"explain web --reboot=never", `reboot +never +the command line.*forbids a rescue`},
		{`DEPLOY_SSH_NODES={"defaults":{"port":2.2e3,"deploy":{"keepGenerations":10.0}}} explain web`, `(?s)keepGenerations +10 .*port 2200`},
	} {
		if code, out, errs, _ := f.run(t, nil, tt.line); code != 0 || !regexp.MustCompile(tt.want).MatchString(out) {
			t.Errorf("%s: exit code %d, want %s\n%s%s", tt.line, code, tt.want, out, errs)
		}
	}
}
