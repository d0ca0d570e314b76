package job

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestASecretThatStaysForAnotherMapIsNamed(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*Plan)
		want   bool
	}{
		{"dropped from the map", func(*Plan) {}, true},
		{"the only map removes it", func(p *Plan) { p.Node.SharesSecrets = false }, false},
		{"still in the map", func(p *Plan) { p.Node.Secrets = map[string]nodemap.Secret{"token": {}} }, false},
		{"gone with a reboot", func(p *Plan) { p.Host.SecretFacts.Present = nil }, false},
		{"not of the last deploy", func(p *Plan) { p.Host.SecretFacts.Declared = nil }, false},
		{"without secrets", func(p *Plan) { p.NoSecrets = true }, false},
	} {
		var p Plan
		p.Node.SharesSecrets = true
		p.Host.SecretFacts = host.SecretFacts{Present: []string{"token"}, Declared: []string{"token"}}
		tt.change(&p)
		if note := p.sharedSecretsNote(); strings.HasSuffix(note, ": token") != tt.want {
			t.Errorf("%s: %q", tt.name, note)
		}
	}
}
