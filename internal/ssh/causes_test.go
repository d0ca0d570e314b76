package ssh

import (
	"os"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestWhyUnreachable(t *testing.T) {
	const refused = "ssh: connect to host x port 1: Connection refused"
	jump := []Hop{{Host: "gate"}}
	for _, tt := range []struct {
		words, proxy string
		hops         []Hop
		want         cause.Cause
	}{
		{words: "ssh: Could not resolve hostname x: Name or service not known", want: cause.Cause{Kind: cause.UnknownName, Subject: "db"}},
		{words: refused, want: cause.Cause{Kind: cause.PortClosed, Subject: "db port 22"}},
		{words: "ssh: connect to host x port 1: No route to host", want: cause.Cause{Kind: cause.NoAnswer, Subject: "db port 22"}},
		{words: refused, hops: jump, want: cause.Cause{Kind: cause.JumpDown, Subject: "gate"}},
		{words: "channel 0: open failed: connect failed: Connection refused", hops: jump},
		{words: refused, proxy: "ssh -W %h:%p x"},
		{words: "Unable to negotiate with x port 1: no matching host key type found. Their offer: ssh-ed25519", want: cause.Cause{Kind: cause.NoAlgorithm}},
		{words: "hello"},
	} {
		id := Identity{Hops: tt.hops, Effective: Effective{"hostname": {"db"}, "port": {"22"}, "proxycommand": {tt.proxy}}}
		if got := id.witness().whyUnreachable(readMessages(tt.words)); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestLockedKey(t *testing.T) {
	open, locked := privateKey(t, ""), privateKey(t, "secret")
	c := Client{Local: child.Local{Env: os.Environ()}}
	for socket, want := range map[string]string{"none": locked, agent(t, locked): ""} {
		if got := c.lockedKey(t.Context(), Effective{"identityfile": {"/missing", open, locked}, "identityagent": {socket}}); got.Subject != want {
			t.Errorf("with the agent %s the locked key is %q, want %q", socket, got.Subject, want)
		}
	}
}

func TestWhyRefused(t *testing.T) {
	good, open, locked := privateKey(t, ""), privateKey(t, ""), privateKey(t, "secret")
	if err := os.Chmod(open, 0o644); err != nil {
		t.Fatal(err)
	}
	c := Client{Local: child.Local{Env: os.Environ()}}
	denial := func(methods string) string { return "root@web1: Permission denied (" + methods + ").\r\n" }
	for _, tt := range []struct {
		words, key string
		want       cause.Kind
	}{
		{denial("publickey"), good, 0},
		{denial("publickey"), good + ".pub", 0},
		{denial("publickey"), open, cause.OpenKey},
		{denial("publickey"), "/missing", cause.NoKey},
		{denial("publickey,password"), good, cause.KeyOrPassword},
		{denial("publickey,password"), locked, cause.LockedKey},
		{denial("keyboard-interactive"), locked, cause.LoginPrompts},
		{denial("password") + denial("publickey"), good, 0}, // the first one is a banner
		{`sign_and_send_pubkey: signing failed for ED25519 "k" from agent: agent refused operation` + "\r\n" + denial("publickey"), good, cause.NoSignature},
	} {
		if got := c.whyRefused(t.Context(), Effective{"identityfile": {tt.key}, "identityagent": {"none"}}, readMessages(tt.words)); got.Kind != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
