package screen

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// CI folds the log of a job and marks its failures. A nil one does nothing.
type CI struct {
	log    io.Writer
	github bool // else GitLab
	groups int
	open   bool
}

// NewCI returns the service that the environment names, which reads commands from log; nil if it names none.
func NewCI(getenv func(string) string, log io.Writer) *CI {
	github := getenv("GITHUB_ACTIONS") == "true"
	if !github && getenv("GITLAB_CI") != "true" {
		return nil
	}
	return &CI{log: log, github: github}
}

// fold ends the open group and begins another one.
func (c *CI) fold(at time.Time, title string) {
	if c == nil {
		return
	}
	c.Unfold(at)
	c.groups++
	c.open = true
	if c.github {
		fmt.Fprintf(c.log, "::group::%s\n", commandText(title))
	} else {
		fmt.Fprintf(c.log, "\x1b[0Ksection_start:%d:deploy_ssh_%d[collapsed=true]\r\x1b[0K%s\n", at.Unix(), c.groups, headline(title))
	}
}

// isFolding reports whether a group is open.
func (c *CI) isFolding() bool { return c != nil && c.open }

// Unfold ends the open group, so that everybody sees what follows.
func (c *CI) Unfold(at time.Time) {
	if c == nil || !c.open {
		return
	}
	c.open = false
	if c.github {
		fmt.Fprintln(c.log, "::endgroup::")
	} else {
		fmt.Fprintf(c.log, "\x1b[0Ksection_end:%d:deploy_ssh_%d\r\x1b[0K\n", at.Unix(), c.groups)
	}
}

// Annotate puts a failure on the page of a GitHub run. GitLab takes no annotations from a log.
func (c *CI) Annotate(title string, reason message.Text) {
	if c != nil && c.github {
		fmt.Fprintf(c.log, "::error title=%s::%s\n", strings.NewReplacer(":", "%3A", ",", "%2C").Replace(commandText(title)), commandText(public(reason).Public()))
	}
}

func commandText(text string) string {
	var safe strings.Builder
	_, _ = (&guard{w: &safe, visible: 2}).Write([]byte(headline(text))) // in the middle of a line
	return strings.ReplaceAll(safe.String(), "%", "%25")
}

// Guard returns a writer through which no text becomes a command of the service that the environment names. GitHub's runner
// obeys "::" after white space at the start of a line, and "##[" anywhere, on both streams; Azure's agent obeys "##vso[", and
// TeamCity's "##teamcity[". Their last character becomes an escape, which means the same in JSON. GitLab's commands need control
// characters, which [Printable] removes.
func Guard(getenv func(string) string, w io.Writer) io.Writer {
	if getenv("GITHUB_ACTIONS") != "true" && getenv("TF_BUILD") == "" && getenv("TEAMCITY_VERSION") == "" {
		return w
	}
	return &guard{w: w}
}

type guard struct {
	mu sync.Mutex
	w  io.Writer
	// visible counts the bytes of this line that can't be white space.
	visible int
	last    byte
	// marked says that only letters have followed the latest "##".
	marked bool
}

func (g *guard) Write(p []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	safe := make([]byte, 0, len(p))
	for _, c := range p {
		if c >= utf8.RuneSelf { // .NET's searches can pass over characters without a width
			safe = append(safe, c)
			continue
		}
		if c == ':' && g.last == ':' && g.visible == 1 || c == '[' && g.marked {
			safe = fmt.Appendf(safe, `\u%04x`, c)
		} else {
			safe = append(safe, c)
		}
		g.marked = c == '#' && g.last == '#' || g.marked && unicode.IsLetter(rune(c))
		g.last = c
		if c == '\n' || c == '\r' {
			g.visible = 0
		} else if ' ' < c {
			g.visible++
		}
	}
	if _, err := g.w.Write(safe); err != nil {
		return 0, err
	}
	return len(p), nil
}
