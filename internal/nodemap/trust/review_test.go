package trust

import (
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

// judged has every field of the schema: those that an untrusted map may set, and those that [Confine] drops or refuses.
var judged = map[string]struct{ kept, taken string }{
	"contract":          {"version theirs ordered onlyConfigurations onlyDefaults outline defaults nodes rollout combined problems order", "recipients"},
	"contract.defaults": {"ssh elevate deploy", "before after duringReboot facts secrets modules needs"},
	"contract.problems": {"path text configuration unlessTheirs", ""},
	"node": {
		"name host fallbackHosts local tags optional manual dependsOn ssh elevate deploy expect ignoreUnits selected toplevel drvPath system profiles profilesOrder noNixOS noSystem",
		"before after duringReboot facts secrets modules needs",
	},
	"profile":    {"package kind user link activate", ""},
	"expect":     {"machineId hostName", ""},
	"deploy":     {"autoRollback confirmTimeout keepGenerations settleTime reboot trialBoot specialisation keepDays backupExtension switchTimeout overwrite restartStale refuseDangers acceptDangers substitute delta buildOnTarget", "buildHost remoteEval"},
	"rollout":    {"parallel maxFailures maxUnavailable canary batch pause strategy watch selection ask", ""},
	"shared":     {"user port", "key options"},
	"entry":      {"host user port hostKey", "key options"},
	"stage":      {"program user", "password"},
	"password":   {"", "age command file name"},
	"step":       {"", "autoRollback description user name when check run put get stdin undo within timeout always onUpgrade watch on programs"},
	"rebootStep": {"", "description name run stdin timeout programs"},
	"check":      {"", "user equals name run unit port url fact args matches timeout on programs"},
	"put":        {"", "path text file owner group mode absent"},
	"get":        {"", "path to"},
	"secret":     {"", "age command file secret owner group mode restartUnits"},
	"source":     {"", "age command file secret"},
	"module":     {"", "name version config fields shared place before after facts secrets"},
	"fact":       {"", "user run args schema secret timeout on programs"},
	"needs":      {"", "path drvPath output"},
}

func TestEveryFieldIsJudged(t *testing.T) {
	var document struct {
		Defs map[string]any `json:"$defs"`
	}
	if err := json.Unmarshal(nix.Schema, &document); err != nil {
		t.Fatal(err)
	}
	var walk func(string, any)
	walk = func(path string, value any) {
		definition, _ := value.(map[string]any)
		if items := definition["items"]; items != nil {
			walk(path, items)
		} else {
			fields, _ := definition["properties"].(map[string]any)
			want := slices.Sorted(strings.FieldsSeq(judged[path].kept + " " + judged[path].taken))
			if diff := cmp.Diff(want, slices.Sorted(maps.Keys(fields))); diff != "" {
				t.Errorf("%s: decide what Uses and Confine do with these fields, then correct judged:\n%s", path, diff)
			}
			for name, field := range fields {
				walk(path+"."+name, field)
			}
		}
	}
	for name, definition := range document.Defs {
		if name != "variables" && !strings.HasPrefix(name, "environment") { // these are the operator's
			walk(name, definition)
		}
	}
}

// In this node, each text with "here" uses the deployer, and each with "there" only the host.
const hostile = `{
 "name": "web", "host": "web", "ssh": {"user": "ops", "key": "there0"}, "deploy": {"buildHost": "there1"},
 "elevate": [{"program": "doas", "password": {"file": "hereA"}}, {"program": "sudo", "password": {"command": ["hereB", "there2"]}}],
 "secrets": {"a": {"age": "hereC"}, "b": {"file": "hereD"}, "c": {"command": ["hereE"]}},
 "facts": {"a": {"run": "hereF", "on": "deployer"}, "b": {"run": "there3"}},
 "before": [{"name": "a", "on": "deployer", "run": ["hereG"], "undo": "hereH", "programs": ["hereI"], "stdin": {"file": "hereJ"}},
  {"name": "b", "run": "there4", "when": {"on": "deployer", "run": "hereK"}, "check": {"on": "deployer", "url": "hereL"}}],
 "duringReboot": [{"name": "c", "on": "deployer", "run": "hereM"}],
 "after": [{"name": "d", "put": {"path": "there5", "file": "hereN"}}, {"name": "e", "get": {"path": "there6", "to": "hereO"}},
  {"name": "f", "put": {"text": [{"age": "hereP"}]}}],
 "modules": [{"name": "there7"}]
}`

func TestUsesAndConfine(t *testing.T) {
	var n nodemap.Node
	if err := json.Unmarshal([]byte(hostile), &n); err != nil {
		t.Fatal(err)
	}
	n.Taken.Keys = map[string]string{"key": "db"}
	confined, err := Confine([]nodemap.Node{n}, "mine")
	if err != nil || confined[0].Taken.Empty() || confined[0].SSH.Key != "mine" || confined[0].Elevate.String() != "doas sudo" {
		t.Fatalf("%+v, %v", confined, err)
	}
	for want, value := range map[string]any{"ABCDEFGHIJKLMNOP": Uses(n, false), "3456ABCDEFGHIJKLMNOP": Uses(n, true), "": confined} {
		text, _ := json.Marshal(value)
		marks := slices.Compact(slices.Sorted(slices.Values(regexp.MustCompile(`here.`).FindAllString(string(text), -1))))
		if got := strings.ReplaceAll(strings.Join(marks, ""), "here", ""); got != want {
			t.Errorf("got %q, want %q in %s", got, want, text)
		}
	}
}

func TestWaysThatNeedTrust(t *testing.T) {
	refuses := func(origin, host, user string, options ...string) bool {
		_, err := Confine([]nodemap.Node{{
			Host: host, SSH: nodemap.SSH{User: user, Options: options}, Origins: map[string]string{"ssh.options": origin + " nodes.web"},
		}}, "")
		return errors.As(err, new(*Refusal))
	}
	for item := range strings.FieldsSeq(`ProxyCommand=x pROXYcOMMAND=x KnownHostsCommand=/x LocalCommand=x PKCS11Provider=x
		SecurityKeyProvider=x XAuthLocation=x UserKnownHostsFile=x IdentityFile=x IdentityAgent=x ForwardAgent=yes ForwardAgent=none
		RemoteForward=1 SendEnv=* SetEnv=A=${B} StrictHostKeyChecking=no OfTheFuture=no Tag=x
		ProxyJump=$(x) ProxyJump=a,-oX ProxyJump=a;x@b ProxyJump=ssh://%24x@b HostName=a'x HostName=%h User=${A} HostKeyAlias=a|x
		ConnectionAttempts=99999 ConnectTimeout=999999 ConnectTimeout=9w ConnectTimeout=0 ServerAliveInterval=0 ServerAliveCountMax=999`) {
		if !refuses(".#nodes", "web", "root", "Port=1", item) || refuses("DEPLOY_SSH_OVERLAY", "web", "root", item) {
			t.Errorf("%s must be refused in a map, and only there", item)
		}
	}
	if refuses(".#nodes", "fe80::1%eth0", "a.b", "Port=22", "ProxyJump=me@gw:22,[::1]:2", "HostName=10.0.0.1", "ForwardAgent=no", "ConnectTimeout=60", "ConnectionAttempts=3") {
		t.Error("a plain way is refused")
	}
	if !refuses(".#nodes", "web", "a$TOKEN") || !refuses(".#nodes", "a/../b", "root") {
		t.Error("a name that is not plain is accepted")
	}
}

// ssh pastes these values into the operator's Match exec and ProxyCommand.
func TestNamesThatRunCommands(t *testing.T) {
	for item, want := range map[string]Kind{"HostName=`date`": Runs, "hostkeyalias=a|x": Runs, "User=$(x)": Runs, "HostName=%h.lan": Sets, "SetEnv=A=$B": Sets} {
		if uses := ConnectionUses(nodemap.Node{SSH: nodemap.SSH{Options: []string{item}}}); len(uses) != 1 || uses[0].Kind != want {
			t.Errorf("%s: %v, want %s", item, uses, want)
		}
	}
}

// A run names only the first uses, so one node's steps must not hide another's ssh option.
func TestGravest(t *testing.T) {
	step, file := Use{Kind: Runs, Place: `step "drain"`}, Use{Kind: Reads, Place: "secret db"}
	agent, proxy := Use{Kind: Sets, Place: "ssh option ForwardAgent"}, Use{Kind: Runs, Place: "ssh option ProxyCommand"}
	got := slices.SortedStableFunc(slices.Values([]Use{file, step, agent, proxy}), Gravest)
	if diff := cmp.Diff([]Use{proxy, step, agent, file}, got); diff != "" {
		t.Error(diff)
	}
}
