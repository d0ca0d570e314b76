package record

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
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
		if (end == nil) != (tt.want == "") || (end != nil && (end.Verdict != verdict.Refused || !strings.HasSuffix(end.Reason, tt.want))) {
			t.Errorf("%s: %+v", tt.name, end)
		}
	}
}

func TestALockOutNamesItsDanger(t *testing.T) {
	old := on("/old", "/old")
	e := activation(old, on(wanted, "/old"))
	e.Login.Failure = &cause.Failure{Text: "Connection timed out"}
	r := Judge(after(nodemap.Node{}, probed(old), twoDangers, e, Over{}), advice.Call{})
	if !strings.Contains(r.Reason, "likely cause, seen before the deploy: port 22 closes") || strings.Contains(r.Reason, "disk") || len(r.Dangers) != 2 {
		t.Errorf("%+v", r)
	}
}
