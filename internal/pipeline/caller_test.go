package pipeline

import (
	"strings"
	"testing"
)

func TestFrontEndHidesItsVariable(t *testing.T) {
	const caller, want = CallerVariable + "=tofu apply", "the input of tofu apply"
	env, err := parseEnvironment(Deployer{Env: []string{caller, "DEPLOY_SSH_NODES={}", "DEPLOY_SSH_OVERLAY={}"}})
	if err != nil || env.Maps[0].Source != "DEPLOY_SSH_NODES" || env.Maps[1].Source != want {
		t.Errorf("%+v, %v", env.Maps, err)
	}
	_, err = parseEnvironment(Deployer{Env: []string{caller, `DEPLOY_SSH_OVERLAY={"nodes":{"web":{"hostKey":"no key"}}}`}})
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Error(err)
	}
}
