package advice

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
)

func TestInspectingALostContainer(t *testing.T) {
	for want, lost := range map[string]guests.Guest{
		"-- docker logs --tail 50 shop":         {Scope: "docker-aa.scope", Name: "shop"},
		"-- docker logs --tail 50 4f2a9c71d0e3": {Scope: "docker-4f2a9c71d0e3ff.scope", Name: "--help"},
		"-- podman logs --tail 50 db":           {Scope: "libpod-cc.scope", Name: "db"},
		"--on web -u docker-shop":               {Scope: "docker-aa.scope", Name: "shop", Unit: "docker-shop.service"},
		"-u libvirt-guests -u libvirtd":         {Scope: `machine-qemu\x2d3\x2dvm.scope`, Name: "vm"},
	} {
		c := Case{Node: "web", Call: Call{Program: "deploy-ssh", Reaches: true}, Guests: []guests.Guest{lost}}
		var broken Broken
		broken.LostGuests = c.Guests
		if commands := ForBroken(c, broken).Commands; len(commands) == 0 || !strings.HasSuffix(commands[0].Line, want) {
			t.Errorf("expected %q, got %v", want, commands)
		}
	}
}
