package upgrade

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

func TestARunningServiceThatSharesAFolder(t *testing.T) {
	service := func(program, folder string) *system.Service {
		return &system.Service{Programs: []system.Program{{Name: program, Version: "1"}}, Data: []system.Path{{Path: folder, Certainty: system.Certain}}}
	}
	for folder, counts := range map[string]bool{"/srv/shop": true, "/srv/shop/db": true, "/srv/shopping": false} {
		before := &system.System{Services: map[string]*system.Service{"shop": service("shop", "/srv/shop")}}
		after := &system.System{Services: map[string]*system.Service{"shop": before.Services["shop"], "worker": service("worker", folder)}}
		if got := FindSince(before, after, after); (len(got) > 0) != counts {
			t.Errorf("%s: got %v", folder, got)
		}
	}
}
