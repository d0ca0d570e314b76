package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// overMap reads flags of apply that must be good, and a part of a map.
func overMap[T any](t *testing.T, args, written string) (*applyFlags, T) {
	t.Helper()
	f, flags := &applyFlags{}, pflag.NewFlagSet("apply", pflag.ContinueOnError)
	f.add(flags)
	var part T
	for _, err := range []error{flags.Parse(strings.Fields(args)), f.check(), json.Unmarshal([]byte(written), &part)} {
		if err != nil {
			t.Fatalf("%s over %s: %v", args, written, err)
		}
	}
	return f, part
}

// The nodes have the names that plans store.
func TestFlagsOverDeploy(t *testing.T) {
	const all = `{"confirm":"5m","settle":"9s","buildOnTarget":true}`
	for _, tt := range []struct{ args, node, want string }{
		{"", `{}`, "2m0s 3s false"},
		{"", all, "5m0s 9s true"},
		{"", `{"confirm":"0","settle":"0"}`, "0s 0s false"},
		{"--confirm-timeout 0 --settle-time 0 --build-on-target=false", all, "0s 0s false"},
		{"--confirm-timeout 2m --settle-time 3s", all, "2m0s 3s true"},
		{"--build-on-target", `{"buildOnTarget":false}`, "2m0s 3s true"},
		{"--goal build", all, "5m0s 9s false"},
		{"--goal boot --keep-result", all, "5m0s 9s true"},
	} {
		f, node := overMap[nodemap.Deploy](t, tt.args, tt.node)
		d := f.jobPart().Deploy.Over(node)
		if got := fmt.Sprint(d.ConfirmTime(), d.SettleTime(), d.OnTarget()); got != tt.want {
			t.Errorf("%s over %s: %s, want %s", tt.args, tt.node, got, tt.want)
		}
	}
}

func TestFlagsOverRollout(t *testing.T) {
	const all = `{"parallel":4,"maxFailures":"5%","canary":1,"batch":8,"pause":"1m"}`
	// want has the flags that mean the same without a map.
	for _, tt := range []struct{ args, written, want string }{
		{"", all, "-p 4 --max-failures 5% --canary 1 --batch 8 --pause 1m"},
		{"", `{"maxFailures":0,"strategy":"lockstep"}`, "--max-failures 0 --strategy lockstep"},
		{"-p 1 --max-failures 2 --canary 0 --batch 0 --pause 0", all, "--max-failures 2"},
		{"--goal build", all, ""},
		{"--goal push", `{"pause":"1m"}`, ""},
		{"--strategy serial", `{"parallel":4}`, "--strategy serial"},
		{"--strategy parallel", `{"parallel":4}`, "--strategy parallel -p 4"},
		{"-p 1", `{"parallel":4,"strategy":"parallel"}`, ""},
		{"-p 4", `{"strategy":"serial","pause":"1m"}`, "-p 4"},
		{"--batch 2", `{"parallel":4}`, "--batch 2 -p 2"},
		{"-p 4", `{"batch":2}`, "--batch 4 -p 4"},
		{"--pause 1m", `{"parallel":4,"strategy":"lockstep"}`, "--pause 1m"},
		{"--pause 1m -p 2", `{"canary":1}`, "--pause 1m -p 2 --canary 1"},
	} {
		f, written := overMap[nodemap.Rollout](t, tt.args, tt.written)
		want, _ := overMap[nodemap.Rollout](t, tt.want, `{}`)
		o := pipeline.Request{Job: f.jobPart(), Pace: f.pacePart()}
		got, err := o.RolloutOver(written)
		if got.Parallel = got.AtOnce(); err != nil || got != want.pace {
			t.Errorf("%s over %s: %+v, %v; want %+v", tt.args, tt.written, got, err, want.pace)
		}
	}
	for args, want := range map[string]string{"--strategy parallel": "add --parallel N", "-p 2 --pause 1m": "add --batch or --canary"} {
		f, written := overMap[nodemap.Rollout](t, args, `{}`)
		o := pipeline.Request{Job: f.jobPart(), Pace: f.pacePart()}
		if _, err := o.RolloutOver(written); !errors.As(err, new(pipeline.UsageError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want a usage error with %q", args, err, want)
		}
	}
}

func TestDeltaOverDeploy(t *testing.T) {
	for _, tt := range []struct{ args, node, want string }{
		{"", `{}`, "auto"},
		{"", `{"delta":"never"}`, "never"},
		{"--delta always", `{}`, "always"},
		{"--delta auto", `{"delta":"never"}`, "auto"},
	} {
		f, node := overMap[nodemap.Deploy](t, tt.args, tt.node)
		if got := f.jobPart().Deploy.Over(node).DeltaWhen(); string(got) != tt.want {
			t.Errorf("%s over %s: %s, want %s", tt.args, tt.node, got, tt.want)
		}
	}
	if err := json.Unmarshal([]byte(`{"delta":"yes"}`), &nodemap.Deploy{}); err == nil {
		t.Error("a map may say yes")
	}
}
