package settings

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestElevation(t *testing.T) {
	const flake, env = ".#nodes ", KeyNodes + " "
	by := func(program string) nodemap.Elevation {
		if program == "" {
			return nil
		}
		return nodemap.Elevation{{Program: program}}
	}
	for _, test := range []struct {
		shared, envShared, own, envOwn string
		want, origin                   string
	}{
		{"", "", "", "", "", nodemap.OriginBuiltIn},
		{"sudo", "", "", "", "sudo", flake + "defaults.elevate"},
		{"sudo", "doas", "", "", "doas", env + "defaults.elevate"},
		{"sudo", "sudo", "doas", "", "doas", flake + "nodes.web.elevate"},
		{"", "", "sudo", "", "sudo", flake + "nodes.web.elevate"},
		{"sudo", "sudo", "sudo", "doas", "doas", env + "nodes.web.elevate"},
	} {
		m := nodemap.Map{Ref: ".#nodes", Elevate: by(test.shared), Nodes: []nodemap.Node{{Name: "web", Elevate: by(test.own)}}}
		e := Environment{Maps: []Map{{Source: KeyNodes, Defaults: Entry{Elevate: by(test.envShared)}, Nodes: map[string]Entry{"web": {Elevate: by(test.envOwn)}}}}}
		got, err := Complete(m, e)
		if err != nil {
			t.Fatal(err)
		}
		if n := got.Nodes[0]; n.Elevate.String() != test.want || n.Origin("elevate") != test.origin {
			t.Errorf("%+v: got %q from %s", test, n.Elevate, n.Origin("elevate"))
		}
	}
}

func TestFormsOfElevation(t *testing.T) {
	for _, test := range []struct{ written, shown, problem string }{
		{`null`, "", ""},
		{`""`, "", ""},
		{`[]`, "", ""},
		{`"run0"`, "run0", ""},
		{`{"program":"sudo","user":"root","password":{"file":"pw"}}`, "sudo", ""},
		{`[{"program":"doas","user":"ops"},{"program":"sudo","user":"admin"},"su"]`, "doas -u ops sudo -u admin su", ""},
		{`["sudo","doas"]`, "", "in the order doas, sudo, su"},
		{`["sudo","sudo"]`, "", "each at most once"},
		{`["run0","su"]`, "", "in the order doas, sudo, su"},
		{`[""]`, "", "elevate[0]"},
		{`{"user":"ops"}`, "", "replaces that of `defaults`"},
		{`{"program":"su","user":"ops"}`, "", `su ops ends as the user ops, but a deploy needs root`},
		{`[{"program":"sudo","user":"-s"},"su"]`, "", "elevate[0].user"},
		{`{"program":"sudo","pasword":{}}`, "", `did you mean "password"`},
		{`{"program":"sudo","password":{"file":"a","name":"b"}}`, "", "several sources"},
		{`{"program":"sudo","password":"hunter2"}`, "", "never write a password here"},
		{`{"program":"sudo","password":{"command":"echo hunter2"}}`, "", "password.command: expected a program"},
		{`"echo hunter2 | sudo -S"`, "", "expected the program"},
	} {
		var m nodemap.Map
		env, err := ParseEnvironment([]string{KeyNodes + `={"defaults":{"elevate":` + test.written + `}}`})
		if err == nil {
			m, err = Complete(nodemap.Map{Nodes: []nodemap.Node{{Name: "web"}}}, env)
		}
		switch {
		case (err != nil) != (test.problem != ""), err != nil && (!strings.Contains(err.Error(), test.problem) || strings.Contains(err.Error(), "hunter2")):
			t.Errorf("%s: %v, want %q", test.written, err, test.problem)
		case err == nil && m.Nodes[0].Elevate.String() != test.shown:
			t.Errorf("%s is %q, want %q", test.written, m.Nodes[0].Elevate, test.shown)
		}
	}
}
