package ssh

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// certificate is a user certificate that ssh offers, and where it found it.
type certificate struct {
	*ssh.Certificate
	source string
}

// certificates returns those that ssh offers with this configuration. It loads KEY-cert.pub beside each key unless a
// CertificateFile is set (load_public_identity_files in ssh.c).
func (c *Client) certificates(ctx context.Context, e Effective) (found []certificate) {
	add := func(line []byte, source string) {
		key, _, _, _, _ := ssh.ParseAuthorizedKey(line) // anything else is no certificate
		if cert, ok := key.(*ssh.Certificate); ok && cert.CertType == ssh.UserCert {
			found = append(found, certificate{cert, source})
		}
	}
	files := slices.Clone(e["certificatefile"])
	if len(files) == 0 {
		for _, key := range e["identityfile"] {
			files = append(files, key+"-cert.pub")
		}
	}
	for _, file := range files {
		path := c.absolute(c.home(file))
		add(readRegular(path), path)
	}
	agent := c.agentSocket(e)
	if agent == "" || e.Get("identitiesonly") == "yes" {
		return found
	}
	listed, _ := c.agentKeys(ctx, agent)
	for line := range strings.Lines(listed) {
		add([]byte(line), "your ssh agent")
	}
	return found
}

// outOfDate blames a refused login on a certificate if none of them is valid now. ssh offers an expired certificate
// like any other, and only the host's log says why it was refused.
func outOfDate(certificates []certificate, now time.Time) cause.Cause {
	const layout = "2006-01-02 15:04 MST"
	var subject string
	seconds := uint64(max(0, now.Unix()))
	for _, c := range slices.Backward(certificates) {
		switch {
		case seconds >= c.ValidBefore:
			// #nosec G115 -- it is no later than now
			subject = fmt.Sprintf("%s expired on %s", c.source, time.Unix(int64(c.ValidBefore), 0).Format(layout))
		case seconds < c.ValidAfter:
			// #nosec G115 -- an absurd date can only garble this message
			subject = fmt.Sprintf("%s is not valid until %s", c.source, time.Unix(int64(c.ValidAfter), 0).Format(layout))
		default:
			return cause.Cause{}
		}
	}
	if subject == "" {
		return cause.Cause{}
	}
	return cause.Cause{Kind: cause.CertificateExpired, Subject: subject}
}
