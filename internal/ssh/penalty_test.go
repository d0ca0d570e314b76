package ssh

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// However fast callers try again, sshd's account leaves room for one more refusal below its limit of 15 s.
func TestPenaltyStaysBelowTheLimit(t *testing.T) {
	random := rand.New(rand.NewPCG(1+tooltest.Seed(t), 2))
	var ours penalty
	now, theirs := time.Unix(0, 0), time.Duration(0)
	for try := range 10000 {
		passed := ours.pause(now) + time.Duration(random.IntN(3)*random.IntN(1000))*time.Millisecond
		cost := []time.Duration{authFail, noAuth}[random.IntN(2)]
		now, theirs = now.Add(passed), max(0, theirs-passed)+cost
		if ours.add(now, cost); theirs+authFail > 15*time.Second {
			t.Fatalf("after try %d sshd counts %v", try, theirs)
		}
	}
	var once penalty
	if once.add(now, authFail); once.pause(now) > 0 {
		t.Errorf("one refusal delays the next login by %v", once.pause(now))
	}
}

// A host lets us in, then refuses the key, and then closes each connection, as one with fail2ban does.
func TestBlockNamesTheRefusal(t *testing.T) {
	t.Parallel()
	host := &reinstalled{}
	key := host.install(t)
	var connections atomic.Int32
	host.port = listening(t, func(line net.Conn) {
		n := connections.Add(1)
		config := &ssh.ServerConfig{NoClientAuth: n == 1 || n == 4, PublicKeyCallback: func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) {
			return nil, errors.New("unknown key")
		}}
		if config.AddHostKey(*host.signer.Load()); n == 3 || n == 5 {
			return
		}
		if _, _, requests, err := ssh.NewServerConn(line, config); err == nil {
			ssh.DiscardRequests(requests)
		}
	})
	conn, err := host.connect(t, nil, Settings{HostKeys: []string{key}})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, true, false, false} {
		if err := conn.Reopen(t.Context()); strings.Contains(fmt.Sprint(err), "Permission denied") != want || (err == nil) != (i == 2) {
			t.Errorf("connection %d: %v", i+2, err)
		}
	}
}
