package storefiles

import (
	"fmt"
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestWhichSecretsMayChange(t *testing.T) {
	dir := storeDir(t)
	system := func(v string) files.System {
		d := newDraft(t, dir)
		source := d.path("source", map[string]string{"a.age": "age-encryption.org/v1\n" + v, "b.age": "age-encryption.org/v1\n"})
		for name, path := range map[string]string{"a": "/var/key", "b": "/run/agenix/b"} {
			d.activate += fmt.Sprintf("echo \"decrypting '%s/%s.age' to '$_truePath'...\"\n[ %q != \"x\" ] && mkdir\n", source, name, path)
		}
		d.activate += d.file("manifest.json", fmt.Sprintf(`{"placeholderBySecretName": {"db": "<db>", "same": "<same>"}, "secrets": [
			{"name": "db", "key": "db", "path": "/run/secrets/db", "sopsFile": %[1]q},
			{"name": "again", "key": "db", "path": "/run/secrets/restarted", "sopsFile": %[1]q, "restartUnits": ["app.service"]},
			{"name": "key", "key": "db", "path": "/run/secrets/reloaded", "sopsFile": %[1]q, "reloadUnits": ["app.service"]},
			{"name": "env", "key": "db", "path": "/var/env", "sopsFile": %[1]q, "reloadUnits": ["app.service"]},
			{"name": "same", "key": "same", "path": "/run/secrets/same", "sopsFile": %[1]q}
		], "templates": [{"path": "/run/secrets/rendered/db", "content": "x=<db>"}, {"path": "/run/secrets/rendered/same", "content": "x=<same>"}]}`,
			d.file("secrets.yaml", "db: ENC[AES256_GCM,data:"+v+"]\nsame: ENC[AES256_GCM,data:x]\n")))
		s := d.system("1")
		s.Store = Here{Dir: dir}
		return s
	}
	comparison, err := compareWithUnits(t, system("one"), system("two"))
	if err != nil {
		t.Fatal(err)
	}
	var h units.Host
	for _, pattern := range []string{"/var/*", "/run/*/*", "/run/*/*/*"} {
		h.Inputs = append(h.Inputs, host.Input{Unit: "app.service", Kind: host.SecretInput, Path: pattern, Reloadable: pattern != "/var/*"})
	}
	var got []string
	for _, stale := range comparison.Predict(h).Stale {
		got = append(got, stale.File)
	}
	if want := []string{"/run/secrets/db", "/run/secrets/rendered/db", "/var/env", "/var/key"}; !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}
