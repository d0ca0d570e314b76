package explain

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

// rule is an entry of nix/schema.json.
type rule struct {
	Ref        string          `json:"$ref"`
	Type       json.RawMessage `json:"type"`
	ReadOnly   bool            `json:"readOnly"`
	Properties map[string]rule `json:"properties"`
}

// sample is a value for a field, and what the screen must have for it.
type sample struct {
	value any
	shown string
}

// samplesOfRules are for the rules that don't take just any value of their type.
var samplesOfRules = map[string][]sample{
	"wait": {{"7s", "7s"}}, "duration": {{"7s", "7s"}}, "rebootWhen": {{"needed", "needed"}}, "trialMode": {{"required", "required"}},
	"deltaWhen": {{"never", "never"}}, "rollbackMode": {{true, "true"}, {"unless-upgraded", "unless-upgraded"}}, "share": {{"7%", "7%"}},
	"strategy": {{"lockstep", "lockstep"}}, "elevate": {{"doas", "doas"}}, "content": {{"1234567", "7 bytes"}},
	"services": {{true, "true"}, {[]string{"db"}, "db"}}, "command": {{"a b", "a b"}, {[]string{"a", "b"}, "a b"}},
	"limits":  {{map[string]any{"db": "25%"}, "db=25%"}},
	"hostKey": {{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl", "SHA256:"}},
}

// notInTheTable are the fields without a line of their own. Each field of a module becomes one of the node.
var notInTheTable = map[string]string{
	"node.name": "the heading", "step.name": "the heading", "rebootStep.name": "the heading", "module.name": "the heading",
	"entry.host": "becomes host", "entry.port": "becomes one of ssh.options",
	"node.toplevel": "explain evaluates no system", "profile.package": "explain evaluates no system",
	"module.fields": "the module's own schema", "module.before": "", "module.after": "", "module.facts": "", "module.secrets": "",
}

// lists are the parts of a node that have items: the rule of an item, and how a map writes a part with one.
var lists = map[string]struct{ rule, form string }{
	"before": {"step", `[%s]`}, "after": {"step", `[%s]`}, "duringReboot": {"rebootStep", `[%s]`}, "modules": {"module", `[%s]`},
	"facts": {"fact", `{"x":%s}`}, "secrets": {"secret", `{"x":%s}`}, "profiles": {"profile", `[%s]`},
}

func TestEveryFieldOfTheSchemaIsShown(t *testing.T) {
	var document struct {
		Rules map[string]rule `json:"$defs"`
	}
	if err := json.Unmarshal(nix.Schema, &document); err != nil {
		t.Fatal(err)
	}
	tried := 0
	// walk sets each field of a rule by itself. form puts an object of that rule into a map, and prefix begins its names.
	var walk func(of, prefix, form string)
	walk = func(of, prefix, form string) {
		for name, field := range document.Rules[of].Properties {
			if _, isLeftOut := notInTheTable[of+"."+name]; isLeftOut || field.ReadOnly {
				continue
			}
			inner := fmt.Sprintf(form, `{"`+name+`":%s}`)
			ref := strings.TrimPrefix(field.Ref, "#/$defs/")
			switch {
			case document.Rules[ref].ReadOnly:
			case of == "node" && lists[name].rule != "":
				walk(lists[name].rule, "", fmt.Sprintf(inner, lists[name].form))
			case len(document.Rules[ref].Properties) > 0:
				walk(ref, prefix+name+".", inner)
			default:
				for _, s := range samplesOf(ref, string(field.Type)+string(document.Rules[ref].Type)) {
					tried++
					value, _ := json.Marshal(s.value)
					written := fmt.Sprintf(inner, value)
					line := regexp.MustCompile(`(?m)^ +` + regexp.QuoteMeta(prefix+name) + `(\[0\])? .*` + regexp.QuoteMeta(s.shown))
					if screen := explained(t, written).Text(); !line.MatchString(screen) {
						t.Errorf("%s: no line has %s%s and %s:\n%s", written, prefix, name, s.shown, screen)
					}
				}
			}
		}
	}
	walk("node", "", `{"nodes":[%s]}`)
	walk("rollout", "rollout.", `{"nodes":[{}],"rollout":%s}`)
	if tried < 150 {
		t.Errorf("only %d fields were found in the schema", tried)
	}
}

func samplesOf(rule, types string) []sample {
	switch {
	case samplesOfRules[rule] != nil:
		return samplesOfRules[rule]
	case strings.Contains(types, "boolean"):
		return []sample{{true, "true"}}
	case strings.Contains(types, "integer"):
		return []sample{{7, "7"}}
	case strings.Contains(types, "array"):
		return []sample{{[]string{"marker"}, "marker"}}
	case strings.Contains(types, "object"):
		return []sample{{map[string]string{"a": "marker"}, "marker"}}
	}
	return []sample{{"marker", "marker"}}
}

// explained explains the first node of a map in JSON.
func explained(t *testing.T, written string) Node {
	t.Helper()
	stored, err := schema.WithStoredNames(schema.Contract, []byte(written))
	if err != nil {
		t.Fatal(err)
	}
	var m struct {
		Nodes   []nodemap.Node
		Rollout nodemap.Rollout
	}
	if err := json.Unmarshal(stored, &m); err != nil {
		t.Fatalf("%s: %v", written, err)
	}
	m.Nodes[0].NoSystem, m.Nodes[0].Awaits = true, m.Nodes[0].DependsOn
	return Of(m.Nodes[0], nodemap.Map{Rollout: m.Rollout}, Flags{}, Connection{})
}

func TestNoStoredNameAndNothingPrivateIsShown(t *testing.T) {
	e := explained(t, `{"nodes":[{
		"deploy":{"autoRollback":"unless-upgraded","confirmTimeout":"1m","settleTime":"1s","keepGenerations":3},
		"elevate":{"program":"sudo","password":{"command":["echo","private"]}},
		"facts":{"token":{"run":"cat /token","secret":true}},
		"secrets":{"a":{"command":["echo","private"],"restartUnits":["a.service"]}},
		"modules":[{"name":"m","config":{"keys":[{"command": ["echo", "\"]", "private"]}],"port":1}}],
		"after":[{"name":"a","description":"b","user":"c","autoRollback":"unless-upgraded","run":"d",
			"stdin":["private",{"command":["echo","private"]}],
			"when":{"fact":"token","matches":{"const":"private"}},"check":{"fact":"token","equals":"private"}}]}]}`)
	document, err := json.Marshal(e)
	if err != nil {
		t.Fatal(err)
	}
	unwanted := regexp.MustCompile(`(?m)(^ +|["."])(goBack|confirm|settle|keep|why|as|is|restart|unlessUpgraded)[" ]|private`)
	for _, output := range []string{e.Text(), string(document)} {
		if found := unwanted.FindString(output); found != "" {
			t.Errorf("%q is in\n%s", found, output)
		}
	}
}

func TestOrigins(t *testing.T) {
	entry := nodemap.Node{Tags: []string{"new"}, Optional: true}
	n := nodemap.Node{
		Name: "web", Theirs: &nodemap.Theirs{}, Extension: &entry, Tags: []string{"old", "new"}, Optional: true, IgnoreUnits: []string{"a.service"},
		Deploy:  nodemap.Deploy{Keep: new(3), KeepDays: new(4), Substitute: new(false)},
		Origins: map[string]string{"deploy.keep": "one layer", "deploy.keepDays": "another", "deploy.substitute": "a third"},
	}
	m := nodemap.Map{ToolRef: ".#hive", Additions: ".#nodes", Rollout: nodemap.Rollout{Canary: 1, Batch: 2}}
	flags := Flags{Deploy: nodemap.Deploy{KeepDays: new(5)}, Pace: rollout.Policy{Canary: 0, Batch: 9}, Given: []string{"canary"}}
	screen := Of(n, m, flags, Connection{}).Text()
	var lines []string
	for line := range strings.Lines(screen) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	for _, want := range []string{
		"tags [old new] .#nodes nodes.web+.#hive nodes.web", "optional true .#nodes nodes.web", "ignoreUnits [a.service] .#hive nodes.web",
		"manual - built-in", "ssh.options - built-in", "expect.hostName - built-in",
		"deploy.keepGenerations 3 one layer", "deploy.keepDays 5 the command line", "deploy.substitute false a third", "deploy.delta auto built-in",
		"deploy.refuseDangers true built-in; only warns if the search fails",
		"rollout.canary 0 the command line", "rollout.batch 2 .#nodes rollout", "rollout.parallel - built-in",
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("%q is not in\n%s", want, screen)
		}
	}
}

// The steps, secrets and modules of a node appear in their order, with the place that the map has them in.
func TestItems(t *testing.T) {
	m, err := settings.Complete(nodemap.Map{Ref: ".#nodes",
		Steps: nodemap.Steps{After: []nodemap.Step{{Name: "enabled", Run: nodemap.Command{Words: []string{"./pool", "enable"}}, Place: nodemap.Place{On: "deployer"}}}},
		Nodes: []nodemap.Node{{Name: "web",
			After:   []nodemap.Step{{Name: "answers", Why: "people wait", When: &nodemap.Check{Run: nodemap.Command{Script: "cd /srv\ntest -d web\n"}}, Check: &nodemap.Check{Port: 80}}},
			Facts:   map[string]nodemap.Fact{"pool": {Run: nodemap.Command{Script: "zpool list"}}},
			Secrets: map[string]nodemap.Secret{"tls": {Source: nodemap.Source{Command: []string{"pass", "tls"}}}},
			Modules: []nodemap.Module{{Name: "postgres", Version: "1.0", Place: "nodes.web.modules.postgres", Secrets: map[string]nodemap.Secret{
				"db": {Source: nodemap.Source{Secret: "tls"}, Owner: "postgres", Restart: []string{"postgresql.service"}},
			}}},
		}},
	}, settings.Environment{})
	if err != nil {
		t.Fatal(err)
	}
	const want = `  step after the activation: answers
    description   people wait
    when.run      cd /srv
                | test -d web
    check.port    80
    from          .#nodes nodes.web.after[0]
  step after the activation: enabled
    run           ./pool enable
    on            deployer
    from          .#nodes defaults.after[0]
  fact pool
    run           zpool list
    from          .#nodes nodes.web.facts
  secret db
    command       [pass …]
    secret        tls
    owner         postgres
    group         root
    mode          0400
    restartUnits  [postgresql.service]
    from          .#nodes nodes.web.modules.postgres.secrets
  secret tls
    command       [pass …]
    owner         root
    group         root
    mode          0400
    from          .#nodes nodes.web.secrets
  module postgres
    version       1.0
    from          .#nodes nodes.web.modules.postgres
`
	screen := Of(m.Nodes[0], m, Flags{}, Connection{}).Text()
	if diff := cmp.Diff(want, regexp.MustCompile(`(?s)  step .*postgres\n`).FindString(screen)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}
