package record

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var twoDangers = Inspection{Dangers: []danger.Danger{
	{Name: "firewall", Kind: danger.LockOut, Text: "port 22 closes"},
	{Name: "missing-device", Kind: danger.Boot, Text: "a disk is missing"},
}}

func TestDangersRefuse(t *testing.T) {
	data := Inspection{Dangers: []danger.Danger{{Name: "unmount", Kind: danger.Data}, {Name: "unmount", Kind: danger.Data}, {Name: "postgresql", Kind: danger.Data}}}
	for _, tt := range []struct {
		name     string
		settings nodemap.Deploy
		found    Inspection
		want     string
	}{
		{"by default", nodemap.Deploy{}, data, "--accept-danger postgresql,unmount"},
		{"a failed search by default", nodemap.Deploy{}, Inspection{Failure: "no find"}, ""},
		{"only a warning", nodemap.Deploy{RefuseDangers: new(false)}, data, ""},
		{"one accepted", nodemap.Deploy{AcceptDangers: &[]string{"unmount"}}, data, "--accept-danger postgresql"},
		{"both accepted", nodemap.Deploy{RefuseDangers: new(true), AcceptDangers: &[]string{"unmount", "postgresql"}}, data, ""},
		{"a failed search", nodemap.Deploy{RefuseDangers: new(true)}, Inspection{Failure: "no find"}, "--accept-danger unchecked"},
	} {
		end := after(nodemap.Node{Deploy: tt.settings}, probed(on("/old", "/old")), tt.found).End()
		if (end == nil) != (tt.want == "") || (end != nil && (end.Verdict != verdict.Refused || !strings.Contains(advice.For(advice.Case{Decision: *end}).Next, tt.want+", or"))) {
			t.Errorf("%s: %+v", tt.name, end)
		}
	}
}

func TestALockOutNamesItsDanger(t *testing.T) {
	old := on("/old", "/old")
	e := activation(old, on(wanted, "/old"))
	e.Login.Failure = &cause.Failure{Text: message.Of("Connection timed out")}
	r := Judge(after(nodemap.Node{Deploy: nodemap.Deploy{RefuseDangers: new(false)}}, probed(old), twoDangers, e, Over{}), advice.Call{})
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
