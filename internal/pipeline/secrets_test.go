package pipeline

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"filippo.io/age"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// A unit of the old system may log a secret. But no secret that is out of reach stops a rollback.
func TestRollbackHidesSecrets(t *testing.T) {
	//lint:ignore SA1019 most users have such keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	p := Pipeline{Output: Output{Pause: func() func() { return func() {} }, Redactor: &Redactor{}}, Request: Request{
		Deployer: Deployer{Dir: dir, Env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "DEPLOY_SSH_AGE_KEY_FILE=keys"}},
		Verb:     Rollback, Job: job.Options{Goal: job.GoalSwitch},
	}}
	if err := os.WriteFile(dir+"/keys", []byte(key.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := vault.OpenFile(vault.NewKeys(t.Context(), p.Local()), "db.age")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(file.Write(redact.New("at hand here"), vault.Recipients{key.Recipient()}),
		syscall.Mkfifo(dir+"/pipe", 0o600), os.Mkdir(dir+"/.ssh", 0o700), syscall.Mkfifo(dir+"/.ssh/id_rsa", 0o600)); err != nil {
		t.Fatal(err)
	}
	p.Nodes = []nodemap.Node{{Name: "web", Secrets: map[string]nodemap.Secret{
		"db": {Source: nodemap.Source{Age: "db.age"}}, "gone": {Source: nodemap.Source{File: "gone"}}, "damaged": {Source: nodemap.Source{Age: "keys"}},
		"pipe": {Source: nodemap.Source{File: "pipe"}}, "manager": {Source: nodemap.Source{Command: []string{"echo", "asked"}}},
	}}}
	if err := p.readSecrets(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := p.Redactor.Text("at hand here, asked"); got != "xxxxx, asked" {
		t.Errorf("the log shows %q", got)
	}
}
