package job

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestASecretThatStaysForAnotherMapIsNamed(t *testing.T) {
	var p Plan
	p.Node.Secrets = map[string]nodemap.Secret{"new": {}}
	p.Host.SecretFacts.OutdatedClaims = []string{"new"}
	if note := p.sharedSecretsNote(); note != "" {
		t.Errorf("expected no note about a secret that we declare, got %q", note)
	}
	p.Host.SecretFacts.OutdatedClaims = []string{"new", "token"}
	if note := p.sharedSecretsNote(); !strings.HasSuffix(note, ": token") {
		t.Errorf("expected a note about token, got %q", note)
	}
}

func TestTheRecordKeepsTheSecretsOfOtherMaps(t *testing.T) {
	theirs := host.Ciphertext{Secret: "theirs", Digest: "abc"}
	p := planWithCiphertexts(host.SecretExtra, theirs)
	removed := p.Host.Secrets[0].Name
	p.Node.Secrets = nil
	p.Host.SecretFacts.Present = []string{removed, "theirs"}
	p.Host.SecretFacts.Declared = []string{"gone", removed, "theirs"}
	record := p.secretsRecord(p.At)
	if !strings.HasPrefix(record, "[theirs] ") || !strings.HasSuffix(record, host.CiphertextsLine([]host.Ciphertext{theirs})) {
		t.Errorf("expected only their secret, with its value still in place, got %s", record)
	}
}
