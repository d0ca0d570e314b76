package deploy

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestWhichUnitsADeployHasEdited(t *testing.T) {
	scripttest.Each(t, "units", func(t *testing.T, h *scripttest.Host) {
		const before, after = "/nix/store/old/etc/", "/nix/store/new/etc/"
		const caddy = "ExecStart=caddy --config /etc/Caddyfile"
		h.Put(scripttest.Files{
			before + "systemd/system/same.service": "a", after + "systemd/system/same.service": "a",
			before + "systemd/system/db.service": "a", after + "systemd/system/db.service": "b",
			before + "systemd/system/caddy.service": caddy, after + "systemd/system/caddy.service": caddy,
			before + "Caddyfile": "good", after + "Caddyfile": "typo",
			after + "systemd/system/new.service": "a",
		})
		got := h.Output(editedScript("/nix/store/old", "/nix/store/new", []string{"same.service", "db.service", "caddy.service", "new.service"}))
		if want := "db.service\ncaddy.service\n"; got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	})
}
