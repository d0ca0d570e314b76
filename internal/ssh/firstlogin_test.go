package ssh

import (
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestRootRefusedBesideAConfiguredUser(t *testing.T) {
	t.Parallel()
	config := write(t, "Host web1\n User ann\n")
	refused := func(kind cause.Kind) cause.Failure {
		return cause.Failure{Class: cause.LoginRefused, Cause: cause.Cause{Kind: kind}}
	}
	for name, tt := range map[string]struct {
		settings Settings
		failure  cause.Failure
		offers   bool
	}{
		"root by default":       {Settings{Host: "web1", User: "root", DefaultUser: true}, refused(0), true},
		"root from a hive":      {Settings{Host: "web1", User: "root", Tool: "colmena"}, refused(cause.KeyOrPassword), true},
		"all keys were tried":   {Settings{Host: "web1", User: "root"}, refused(cause.TooManyKeys), true},
		"another user":          {Settings{Host: "web1", User: "bob"}, refused(0), false},
		"a host without a user": {Settings{Host: "web2", User: "root"}, refused(0), false},
		"a user in an option":   {Settings{Host: "web1", User: "root", Options: []string{"User=bob"}}, refused(0), false},
		"a locked key":          {Settings{Host: "web1", User: "root"}, refused(cause.LockedKey), false},
		"a jump host refuses":   {Settings{Host: "web1", User: "root"}, refused(cause.JumpRefuses), false},
		"no contact":            {Settings{Host: "web1", User: "root"}, cause.Failure{Class: cause.NoContact}, false},
	} {
		tt.settings.ClientConfig = config
		id, err := clientWith(t, "SUDO_USER=", "DOAS_USER=").Prepare(t.Context(), "web1", tt.settings)
		if err != nil {
			t.Fatal(err)
		}
		want := tt.failure.Cause
		if tt.offers {
			want = cause.Cause{Kind: cause.RootRefused, Subject: "ann@web1", Tool: tt.settings.Tool}
		}
		if notes := id.ExplainFirstLogin(&tt.failure, id.Notes); tt.failure.Cause != want || len(notes) > 0 {
			t.Errorf("%s: expected %+v without notes, got %+v and %q", name, want, tt.failure.Cause, notes)
		}
	}
}

func TestWhatSudoExplains(t *testing.T) {
	for _, tt := range []struct {
		class    cause.Class
		kind     cause.Kind
		key      string
		explains bool
	}{
		{cause.LoginRefused, 0, "", true},
		{cause.LoginRefused, cause.NoKey, "", true},
		{cause.LoginRefused, cause.JumpRefuses, "/key", true},
		{cause.NoContact, cause.UnknownName, "", true},
		{cause.LoginRefused, 0, "/key", false}, // everybody would log in with that key
		{cause.LoginRefused, cause.LoginPrompts, "", false},
		{cause.NoContact, cause.NoAnswer, "", false},
		{cause.KeyRefused, 0, "", false},
	} {
		id := Identity{Settings: Settings{Key: tt.key}, sudoer: "ann"}
		failure := &cause.Failure{Class: tt.class, Cause: cause.Cause{Kind: tt.kind}}
		if got := id.whyNoFirstLogin(failure); (got == cause.Cause{Kind: cause.UnderSudo, Subject: "ann"}) != tt.explains {
			t.Errorf("%+v: got %+v", tt, got)
		}
		id.sudoer = ""
		if got := id.whyNoFirstLogin(failure); got != failure.Cause {
			t.Errorf("%+v without sudo: got %+v", tt, got)
		}
	}
}

func TestSudoer(t *testing.T) {
	for _, tt := range []struct {
		variable string
		uid      int
		want     string
	}{
		{"SUDO_USER=ann", 0, "ann"},
		{"DOAS_USER=ann", 0, "ann"},
		{"SUDO_USER=ann", 1001, ""}, // sudo -u deploy
		{"SUDO_USER=root", 0, ""},
		{"USER=root", 0, ""},
	} {
		c := Client{Local: child.Local{Env: []string{tt.variable}}}
		if got := c.sudoer(tt.uid); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestWhenTheAgentIsToBlame(t *testing.T) {
	t.Parallel()
	key, locked := privateKey(t, ""), privateKey(t, "secret")
	const stopped = "/missing/agent.sock"
	empty, full := agent(t), agent(t, key)
	for name, tt := range map[string]struct {
		configured, variable, file string
		want                       cause.Kind
	}{
		"a stopped password manager":         {stopped, full, key + ".pub", cause.NoAgent},
		"the same beside an old key file":    {stopped, "", key, cause.NoAgent},
		"the same in the variable":           {"", stopped, "/missing", cause.NoAgent},
		"a locked password manager":          {empty, "", key + ".pub", cause.NoAgent},
		"a running one":                      {full, stopped, key + ".pub", 0},
		"a leftover variable":                {"", stopped, key, 0},
		"a locked file, leftover variable":   {"", stopped, locked, cause.LockedKey},
		"a locked file and an empty agent":   {empty, "", locked, cause.LockedKey},
		"an empty agent and no file":         {"", empty, "/missing", cause.NoKey},
		"an agent that ssh is told to leave": {"none", stopped, key, 0},
	} {
		c := Client{Local: child.Local{Env: append(os.Environ(), "SSH_AUTH_SOCK="+tt.variable)}}
		e := Effective{"identityfile": {tt.file}, "identityagent": {tt.configured}}
		if got := c.whyRefused(t.Context(), e, readMessages("root@web1: Permission denied (publickey).\r\n")); got.Kind != tt.want {
			t.Errorf("%s: expected the cause %d, got %+v", name, tt.want, got)
		}
	}
}

func TestOwnKeyWarningsAreNoQuotation(t *testing.T) {
	const warning = "@@@@@@\r\n@         WARNING: UNPROTECTED PRIVATE KEY FILE!          @\r\n@@@@@@\r\n" +
		"Permissions 0644 for '/keys/a' are too open.\r\nIt is required that your private key files are NOT accessible by others.\r\n" +
		"This private key will be ignored.\r\nLoad key \"/keys/a\": bad permissions\r\nroot@web1: Permission denied (publickey).\r\n"
	for file, isQuoted := range map[string]bool{"/keys/a": false, "/keys/b": true} {
		m := readMessages(warning)
		m.claimKeyWarnings(&Client{}, Effective{"identityfile": {file}})
		if text := m.String(); strings.Contains(text, "proxy said") != isQuoted || !strings.Contains(text, "bad permissions") {
			t.Errorf("with the key %s: %s", file, text)
		}
	}
}

func TestKeyWarningOfNewerSSH(t *testing.T) {
	m := readMessages("Load key \"/keys/a\": error in libcrypto: unsupported\r\n")
	m.claimKeyWarnings(&Client{}, Effective{"identityfile": {"/keys/a"}})
	if text := m.String(); text != `Load key "/keys/a": error in libcrypto: unsupported` {
		t.Errorf("shown as %s", text)
	}
}
