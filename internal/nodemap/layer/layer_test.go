package layer_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

func nodes(names string) (all []nodemap.Node) {
	for name := range strings.FieldsSeq(names) {
		all = append(all, nodemap.Node{Name: name})
	}
	return all
}

func TestWhoIsInTheFleet(t *testing.T) {
	for _, tt := range []struct {
		entries, own       string
		namesTheirs, grows bool
	}{
		{entries: ""},
		{entries: "", namesTheirs: true},
		{entries: "web", grows: true},
		{entries: "web", namesTheirs: true, grows: true},
		{entries: "db web"},
		{entries: "new", own: "new", grows: true},
		{entries: "db new web", own: "new"},
		{entries: "db new web", own: "new", namesTheirs: true, grows: true},
	} {
		entries, ours := map[string]layer.Entry{}, nodes("db "+tt.own+" web")
		for _, n := range nodes(tt.entries) {
			entries[n.Name] = layer.Entry{HasSystem: n.Name == "new"}
		}
		f := layer.Merge(nodes("web db"), ours, entries, ".#colmenaHive", tt.namesTheirs)
		sameName := func(a, b nodemap.Node) bool { return a.Name == b.Name }
		if !slices.EqualFunc(f.Nodes, ours, sameName) || strings.Join(f.Own, " ") != tt.own || f.Grows != tt.grows || f.Problems != nil {
			t.Errorf("%+v: got %d nodes, own %v, grows %t, %v", tt, len(f.Nodes), f.Own, f.Grows, f.Problems)
		}
	}
}

func TestEntryWithASystem(t *testing.T) {
	f := layer.Merge(nodes("web"), nodes("web"), map[string]layer.Entry{"web": {HasSystem: true}}, ".#deploy", false)
	if len(f.Problems) != 1 || !strings.Contains(f.Problems[0].Text, ".#deploy") {
		t.Errorf("got %v", f.Problems)
	}
}

func TestProfiles(t *testing.T) {
	for _, tt := range []struct {
		theirs, own, order, want string
		unread                   bool
	}{
		{want: ""},
		{own: "home", want: "system home"},
		{own: "home", order: "home system", want: "home system"},
		{theirs: "app system home", own: "app", want: "app system home"},
		{theirs: "app system", own: "home", want: "app system home"},
		{theirs: "system app db", order: "db", want: "system db app"},
		{theirs: "app", own: "home", order: "home", want: "home app"},
		{own: "home", order: "app", want: "a problem"},
		{own: "home", order: "app", unread: true, want: "system app home"},
	} {
		theirs := nodemap.Node{Name: "web", ProfilesOrder: strings.Fields(tt.theirs), Unread: tt.unread}
		own := nodemap.Node{Name: "web", ProfilesOrder: strings.Fields(tt.own), NoNixOS: tt.own != ""}
		f := layer.Merge([]nodemap.Node{theirs}, []nodemap.Node{own}, map[string]layer.Entry{"web": {ProfilesOrder: strings.Fields(tt.order)}}, "", false)
		got := strings.Join(f.Nodes[0].ProfilesOrder, " ")
		if f.Problems != nil {
			got = "a problem"
		}
		if got != tt.want || f.Nodes[0].NoNixOS || strings.TrimPrefix(strings.Join(f.Own, " "), "web/") != tt.own {
			t.Errorf("%+v: got %q, own %v, without NixOS %t", tt, got, f.Own, f.Nodes[0].NoNixOS)
		}
	}
}

// tool is a node of another tool: its settings as a reader gives them, and its fields of ours.
type tool struct{ name, settings, fields string }

var (
	hive = tool{"colmena", `{"name":"web","targetHost":"far","targetPort":2200,"targetUser":"ann","sshOptions":["-J","gate"],
		"privilegeEscalationCommand":["doas"],"replaceUnknownProfiles":true,
		"keys":{"token":{"secret":"token","path":"/run/keys/token","user":"app","permissions":"0600","hasUnit":true}}}`,
		`{"tags":["old"],"manual":true,"expect":{"hostName":"www"},"secrets":{"own":{"file":"/own","owner":"app"}}}`}
	plainHive = tool{"colmena", `{"targetHost":"far","targetUser":"root","replaceUnknownProfiles":true,"unset":["elevate","overwrite","ssh.user"]}`, ""}
	sudoHive  = tool{"colmena", `{"targetHost":"far","targetUser":"ann","privilegeEscalationCommand":["sudo"],"unset":["elevate"]}`, ""}
	plainRS   = tool{"deploy-rs", `{"hostname":"far","layers":[{"user":"root"}]}`, ""}
	deployRS  = tool{"deploy-rs", `{"hostname":"far","layers":[{"user":"root","sshUser":"ann","sudo":"doas -u","autoRollback":true}]}`, ""}
	plainClan = tool{"clan", `{"addresses":[{"uri":"far"},{"uri":"vpn"}]}`, ""}
	clan      = tool{"clan", `{"addresses":[{"uri":"root@far"}]}`, ""}
)

func decoded[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(cmp.Or(text, "{}")), &value); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return value
}

// complete returns every value of the tool's node under the output `nodes`, by its place.
func (tl tool) complete(t *testing.T, defaults, entry string) (map[string]string, error) {
	t.Helper()
	theirs, own, shared := decoded[nodemap.Node](t, tl.fields), decoded[nodemap.Node](t, entry), decoded[nodemap.Node](t, defaults)
	theirs.Name, own.Name = "web", "web"
	f := layer.Merge([]nodemap.Node{theirs}, []nodemap.Node{own}, map[string]layer.Entry{"web": {Written: json.RawMessage(entry)}}, "", false)
	m := nodemap.Map{Ref: ".#theirs", ToolRef: ".#theirs", Additions: ".#nodes", Nodes: f.Nodes, Defaults: shared.SSH, Elevate: shared.Elevate, Deploy: shared.Deploy}
	found := othertools.Found{Tool: tl.name, Nodes: map[string]json.RawMessage{"web": json.RawMessage(tl.settings)}}
	if err := found.Translate(&m, othertools.Login{User: "me"}); err != nil {
		t.Fatal(err)
	}
	m, err := settings.Complete(m, settings.Environment{})
	text, _ := json.Marshal(m.Nodes[0])
	values := map[string]string{}
	flatten(values, "", decoded[any](t, string(text)))
	return values, err
}

func flatten(into map[string]string, place string, value any) {
	set, isSet := value.(map[string]any)
	if !isSet {
		into[strings.TrimPrefix(place, ".")] = fmt.Sprint(value)
	}
	for name, inner := range set {
		flatten(into, place+"."+name, inner)
	}
}

func TestOnlyTheFieldsThatAreSetChange(t *testing.T) {
	for _, tt := range []struct {
		tool                  tool
		defaults, entry, want string
	}{
		{hive, "", `{"host":"near"}`, "host=near"},
		{hive, "", `{"ssh":{"host":"near"}}`, "host=near"},
		{hive, "", `{"host":"ssh://ops@near:22"}`, "host=near ssh.options=[ProxyJump=gate Port=22] ssh.user=ops"},
		{hive, "", `{"ssh":{"user":"ops"}}`, "ssh.user=ops"},
		{hive, "", `{"ssh":{"port":22}}`, "ssh.options=[ProxyJump=gate Port=22]"},
		{hive, "", `{"ssh":{"options":["ProxyJump=other"]}}`, "ssh.options=[ProxyJump=other ProxyJump=gate Port=2200]"},
		{hive, "", `{"tags":["new","old"]}`, "tags=[old new]"},
		{hive, "", `{"manual":false}`, "manual="},
		{hive, "", `{"expect":{"machineId":"1"}}`, "expect.machineId=1"},

		// The reader writes a secret without a source as one that refers to itself.
		{hive, "", `{"secrets":{"token":{"secret":"token","restart":["app.service"]}}}`, "secrets.token.restart=[token-key.service app.service]"},
		{hive, "", `{"secrets":{"token":{"file":"/new"}}}`, "secrets.token.file=/new secrets.token.option.key= secrets.token.option.node="},
		{hive, "", `{"secrets":{"token":{"secret":"token","owner":"db","group":"db","mode":"0440"}}}`, "secrets.token.group=db secrets.token.mode=0440 secrets.token.owner=db"},
		{hive, "", `{"secrets":{"own":{"secret":"own","mode":"0440"}}}`, "secrets.own.mode=0440"},
		{hive, "", `{"secrets":{"more":{"file":"/more"}}}`, "secrets.more.file=/more"},
		{hive, "", `{"secrets":{"more":{"secret":"more","owner":"db"}}}`, "the source is empty"},

		// What the other tool's flake writes wins over the defaults.
		{hive, `{"ssh":{"user":"ops","port":22},"elevate":"sudo","deploy":{"overwrite":false}}`, "", ""},
		{hive, `{"ssh":{"options":["ServerAliveInterval=5","ProxyJump=other"]}}`, "", "ssh.options=[ProxyJump=gate Port=2200 ServerAliveInterval=5 ProxyJump=other]"},
		{deployRS, `{"ssh":{"user":"ops"},"elevate":"sudo","deploy":{"goBack":"unless-upgraded"}}`, "", ""},
		{clan, `{"ssh":{"user":"ops"}}`, "", ""},

		// What it doesn't write yields.
		{plainHive, `{"ssh":{"user":"ops","port":22}}`, "", "ssh.options=[Port=22] ssh.user=ops"},
		{plainHive, `{"deploy":{"overwrite":true}}`, "", "deploy.overwrite=true"},
		{sudoHive, `{"elevate":"doas"}`, "", "elevate=[map[program:doas]]"},
		{plainRS, `{"ssh":{"user":"ops"},"elevate":"doas"}`, "", "elevate=[map[program:doas]] ssh.user=ops"},
		{plainRS, `{"deploy":{"goBack":true}}`, "", "deploy.unlessUpgraded="},
		{plainRS, "", `{"deploy":{"goBack":false}}`, "deploy.goBack=false deploy.unlessUpgraded="},
		{plainClan, `{"ssh":{"user":"ops"}}`, "", "ssh.user=ops"},
		{plainClan, "", `{"host":"near"}`, "fallbackHosts= host=near"},
	} {
		before, err := tt.tool.complete(t, "", "")
		if err != nil {
			t.Fatal(err)
		}
		after, err := tt.tool.complete(t, tt.defaults, tt.entry)
		var changes []string
		for _, place := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))))) {
			if before[place] != after[place] {
				changes = append(changes, place+"="+after[place])
			}
		}
		got := strings.Join(changes, " ")
		if err == nil && got != tt.want || err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s with %s%s:\n got %s (%v)\nwant %s", tt.tool.name, tt.defaults, tt.entry, got, err, tt.want)
		}
	}
}

func TestUnsafeDefaultsOfOtherToolsDoNotApply(t *testing.T) {
	for _, tt := range []struct {
		tool        tool
		place, want string
	}{
		{plainHive, "deploy.overwrite", ""},
		{hive, "deploy.overwrite", "true"},
		{plainRS, "deploy.goBack", "true"},
		{plainRS, "deploy.unlessUpgraded", "true"},
		{deployRS, "deploy.goBack", "true"},
		{deployRS, "deploy.unlessUpgraded", ""},
	} {
		if got, err := tt.tool.complete(t, "", ""); got[tt.place] != tt.want || err != nil {
			t.Errorf("%s of %s: got %q (%v), want %q", tt.place, tt.tool.settings, got[tt.place], err, tt.want)
		}
	}
}

// A new field of a node must not be dropped from an entry in silence.
func TestEveryFieldOfAnEntryCounts(t *testing.T) {
	const check = `[{"name":"check","check":{"port":80}}]`
	examples := map[string]string{
		"host": `"near"`, "fallbackHosts": `["vpn"]`, "local": "true", "tags": `["new"]`, "optional": "true", "manual": "true", "dependsOn": `["*"]`,
		"ssh": `{"key":"/key"}`, "elevate": `"sudo"`, "deploy": `{"keep":3}`, "expect": `{"hostName":"www"}`, "ignoreUnits": `["a.service"]`,
		"before": check, "after": check, "duringReboot": check, "facts": `{"f":{"run":"true"}}`, "secrets": `{"s":{"file":"/s"}}`,
		"modules": `[{"name":"m"}]`, "profilesOrder": `["home"]`,
	}
	computed := strings.Fields("- name profiles noNixOS noSystem selected toplevel drvPath needs system")
	before, _ := plainHive.complete(t, "", "")
	for field := range reflect.TypeFor[nodemap.Node]().Fields() {
		name := nodemap.FieldName(field)
		if slices.Contains(computed, name) {
			continue
		}
		if after, _ := plainHive.complete(t, "", fmt.Sprintf(`{%q:%s}`, name, cmp.Or(examples[name], "null"))); maps.Equal(before, after) {
			t.Errorf("an entry's %s has no effect, or no example here", name)
		}
	}
}
