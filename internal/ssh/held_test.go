package ssh

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// guarded is a node whose host asks admit about each login, which may send banners.
func guarded(t *testing.T, c *Client, s Settings, admit func(say func(string)) error) *Identity {
	t.Helper()
	host := &reinstalled{}
	s.Host, s.User, s.HostKeys = "127.0.0.1", "root", []string{host.install(t)}
	port := listening(t, func(line net.Conn) {
		var early ssh.ServerPreAuthConn
		config := &ssh.ServerConfig{
			NoClientAuth:        true,
			PreAuthConnCallback: func(conn ssh.ServerPreAuthConn) { early = conn },
			NoClientAuthCallback: func(ssh.ConnMetadata) (*ssh.Permissions, error) {
				return nil, admit(func(text string) { _ = early.SendAuthBanner(text) })
			},
		}
		config.AddHostKey(*host.signer.Load())
		if _, _, requests, err := ssh.NewServerConn(line, config); err == nil {
			ssh.DiscardRequests(requests)
		}
	})
	s.Options = append(s.Options, fmt.Sprint("Port=", port))
	id, err := c.Prepare(t.Context(), "web1", s)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// As in Tailscale's check mode, each login waits until a person has followed its own link. That takes longer than ssh's
// keepalive allows.
func TestLoginThatWaitsForAPerson(t *testing.T) {
	t.Parallel()
	c := client(t)
	c.Keepalive = 8 * time.Second
	var logins, followed, shown atomic.Int32
	id := guarded(t, c, Settings{Waiting: func(text string) {
		n := logins.Load()
		if want := fmt.Sprintf("the login is waiting; the host or a proxy says:\n  \"# visit http://login.example/a/%d\"", n); text != want {
			t.Errorf("shown:\n%s\nwant:\n%s", text, want)
		}
		shown.Add(1)
		time.AfterFunc(c.Keepalive, func() { followed.Store(n) })
	}}, func(say func(string)) error {
		n := logins.Add(1)
		say(fmt.Sprintf("# visit http://login.example/a/%d\n", n))
		for followed.Load() < n && t.Context().Err() == nil {
			time.Sleep(50 * time.Millisecond)
		}
		return nil
	})
	conn, err := id.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fresh, err := conn.Login(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	fresh.Close()
	if err := conn.Reopen(t.Context()); err != nil || shown.Load() != 3 {
		t.Errorf("three logins have shown %d links: %v", shown.Load(), err)
	}
}

func TestLoginsWithBanners(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		banner string
		holds  time.Duration
		ends   error
		limit  time.Duration
		shown  string
		want   cause.Kind
	}{
		"a quick one":               {banner: "see https://example.org/terms\n"},
		"longer than the keepalive": {banner: "approve it on your phone", holds: 5 * time.Second, shown: `"approve it on your phone"`},
		"nobody comes":              {banner: "a\u202eb\x1b[2J\n" + strings.Repeat("c\n", 5000), holds: time.Hour, limit: 8 * time.Second, shown: `"a`, want: cause.LoginHeld},
		"Tailscale's policy":        {banner: "tailscale: access denied\n", ends: &ssh.PartialSuccessError{}, want: cause.LoginEnded},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, shown := client(t), ""
			c.Keepalive, c.LoginTimeout = 4*time.Second, tt.limit
			conn, err := guarded(t, c, Settings{Waiting: func(text string) { shown = text }}, func(say func(string)) error {
				say(tt.banner)
				select {
				case <-time.After(tt.holds):
				case <-t.Context().Done():
				}
				return tt.ends
			}).Connect(t.Context())
			if err == nil {
				conn.Close()
			}
			way, _ := errors.AsType[*remote.Error](err)
			if cause.Of(err).Kind != tt.want || (err == nil) != (tt.want == 0) || err != nil && !way.Awake {
				t.Errorf("cause %v, want %v: %v", cause.Of(err), tt.want, err)
			}
			if !strings.Contains(shown, tt.shown) || tt.shown == "" && shown != "" || strings.ContainsAny(shown, "\x1b\u202e") || strings.Count(shown, "\n") > mostBannerLines {
				t.Errorf("shown %q, want %q", shown, tt.shown)
			}
		})
	}
}

func TestPostQuantumWarningIsNotTheHosts(t *testing.T) {
	const warning = "** WARNING: connection is not using a post-quantum key exchange algorithm.\r\n" +
		"** This session may be vulnerable to \"store now, decrypt later\" attacks.\r\n" +
		"** The server may need to be upgraded. See https://openssh.com/pq.html\r\n"
	const refusal = "root@web1: Permission denied (publickey)."
	if got := readMessages(warning + refusal).String(); got != refusal {
		t.Errorf("shown as\n%s", got)
	}
	b := &banner{room: mostBanner}
	if _, _ = b.Write([]byte(warning)); len(b.text) > 0 {
		t.Errorf("taken for a banner: %s", b.text)
	}
}

func TestConfigurationWarningIsNotTheHosts(t *testing.T) {
	const refusal = "root@web1: Permission denied (publickey)."
	for line, isQuoted := range map[string]bool{
		`/etc/ssh/ssh_config line 53: Unsupported option "gssapiauthentication"`: false,
		`/home/a b/.ssh/config line 2: Deprecated option "useroaming"`:           false,
		`command-line line 0: Unsupported option "gssapiauthentication"`:         false,
		`/etc/motd line 1: call the help desk`:                                   true,
		`Unsupported option "x"`:                                                 true,
	} {
		if got := readMessages(line + "\r\n" + refusal).String(); (got != refusal) != isQuoted {
			t.Errorf("%s: shown as\n%s", line, got)
		}
	}
}
