package record

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var twoDangers = Inspection{Dangers: []danger.Danger{
	{Name: "firewall", Kind: danger.LockOut, Text: "port 22 closes"},
	{Name: "missing-device", Kind: danger.Boot, Text: "a disk is missing"},
}}

func TestDangersRefuse(t *testing.T) {
	for _, tt := range []struct {
		name     string
		settings nodemap.Deploy
		found    Inspection
		want     string
	}{
		{"by default", nodemap.Deploy{}, twoDangers, ""},
		{"a failed search by default", nodemap.Deploy{}, Inspection{Failure: "no find"}, ""},
		{"refused", nodemap.Deploy{RefuseDangers: new(true)}, twoDangers, "--accept-danger firewall,missing-device"},
		{"one accepted", nodemap.Deploy{RefuseDangers: new(true), AcceptDangers: &[]string{"firewall"}}, twoDangers, "--accept-danger missing-device"},
		{"both accepted", nodemap.Deploy{RefuseDangers: new(true), AcceptDangers: &[]string{"firewall", "missing-device"}}, twoDangers, ""},
		{"a failed search", nodemap.Deploy{RefuseDangers: new(true)}, Inspection{Failure: "no find"}, "--accept-danger unchecked"},
	} {
		end := after(nodemap.Node{Deploy: tt.settings}, probed(on("/old", "/old")), tt.found).End()
		if (end == nil) != (tt.want == "") || (end != nil && (end.Verdict != verdict.Refused || !strings.HasSuffix(advice.For(advice.Case{Decision: *end}).Next, tt.want+"."))) {
			t.Errorf("%s: %+v", tt.name, end)
		}
	}
}

func TestALockOutNamesItsDanger(t *testing.T) {
	old := on("/old", "/old")
	e := activation(old, on(wanted, "/old"))
	e.Login.Failure = &cause.Failure{Text: message.Of("Connection timed out")}
	r := Judge(after(nodemap.Node{}, probed(old), twoDangers, e, Over{}), advice.Call{})
	if !strings.Contains(r.Reason.Whole(), "likely cause, seen before the deploy: port 22 closes") || strings.Contains(r.Reason.Whole(), "disk") || len(r.Dangers) != 2 {
		t.Errorf("%+v", r)
	}
}

func TestDoubtsRefuseNothing(t *testing.T) {
	found := Inspection{Doubts: []danger.Danger{{Name: "address", Kind: danger.Boot, Text: "could not check it"}}}
	r := after(nodemap.Node{Deploy: nodemap.Deploy{RefuseDangers: new(true)}}, probed(on("/old", "/old")), found)
	if r.End() != nil || len(r.Dangers()) > 0 || !slices.Contains(r.Notes().Whole(), "could not check it [address]") {
		t.Errorf("%+v, %v, %q", r.End(), r.Dangers(), r.Notes().Whole())
	}
}

func TestUnconfirmedDangers(t *testing.T) {
	for name, tt := range map[string]struct {
		edit func(*job.Plan)
		want []danger.Danger
	}{
		"only what no timer undoes": {func(*job.Plan) {}, twoDangers.Dangers[1:]},
		"accepted":                  {func(p *job.Plan) { p.Settings.AcceptDangers = &[]string{"missing-device"} }, nil},
		"seen in a plan":            {func(p *job.Plan) { p.Planned = map[string]report.Planned{p.Node.Name: {Dangers: twoDangers.Dangers}} }, nil},
		"in a rollback":             {func(p *job.Plan) { p.Rollback = &job.Rollback{} }, nil},
	} {
		r := after(nodemap.Node{}, probed(on("/old", "/old")), twoDangers)
		tt.edit(r.Plan())
		if got := r.UnconfirmedDangers(); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}
