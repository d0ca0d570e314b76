package fleet

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestABuildHostThatRefusesRoot(t *testing.T) {
	node := func(name, user, host string, options ...string) nodemap.Node {
		return nodemap.Node{Name: name, Host: host, SSH: nodemap.SSH{User: user, Options: options}}
	}
	web := node("web", "root", "web.lan")
	ofClan := web
	ofClan.Theirs = &nodemap.Theirs{BuildHostOptions: []string{"Port=23"}}
	general := cause.Cause{Kind: cause.BuildHostFails, Subject: "big"}
	onlyBuildHost := cause.Cause{Kind: cause.BuildRootRefused, Subject: "ann@big", Tool: "colmena"}
	both := onlyBuildHost
	both.Target = "ann@big.lan"
	for title, tt := range map[string]struct {
		name string
		kind cause.Kind
		node nodemap.Node
		want cause.Cause
	}{
		"another host":              {"big", cause.RootRefused, web, onlyBuildHost},
		"root in the name":          {"root@big", cause.RootRefused, web, onlyBuildHost},
		"the node's own host":       {"big", cause.RootRefused, node("web", "root", "big.lan"), both},
		"the node has its own user": {"big", cause.RootRefused, node("web", "deploy", "big.lan"), onlyBuildHost},
		"the node has another port": {"big", cause.RootRefused, node("web", "root", "big.lan", "Port=23"), onlyBuildHost},
		"a flag would lose a port":  {"big", cause.RootRefused, ofClan, general},
		"another failure":           {"big", cause.PortClosed, web, general},
	} {
		err := general.Mark(&cause.Failure{Cause: cause.Cause{Kind: tt.kind, Subject: "ann@big.lan", Tool: "colmena"}})
		if got := cause.Of(explainRefusedRoot(err, node(tt.name, "root", "big.lan"), tt.node)); got != tt.want {
			t.Errorf("%s: expected %+v, got %+v", title, tt.want, got)
		}
	}
	if err := explainRefusedRoot(nil, web, web); err != nil {
		t.Errorf("expected no error after a successful build, got %v", err)
	}
}
