package closure

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const (
	// buildHostSessions is how many scripts run on a build host at once; sshd's MaxSessions is 10.
	buildHostSessions = 8
	// mostPathInfo bounds a build host's description of all closures, in bytes: that of some 50,000 paths.
	mostPathInfo = 64 << 20
	// cleanupLimit bounds the removal of what a run has made on a build host.
	cleanupLimit = 15 * time.Second
)

// BuildHost is a machine that builds systems for other hosts and sends them their closures. The caller sets the
// exported fields and calls Begin. After Built, several goroutines may use it.
type BuildHost struct {
	Name string
	// Host is the connection. Its Reopen does nothing if another goroutine has just made a new one.
	Host Builds
	// Address, Port and User are where the hosts log in. HostKeys are its pins; without any, Begin reads its keys.
	Address, Port, User string
	HostKeys            []string
	// Inner, unless zero, is where its sshd has received our login. Hosts try that next: the name may be
	// known only to the deployer, or lead to a router.
	Inner netip.AddrPort
	// Relay, if not empty, is why no host may log in there.
	Relay string
	// Processors and Memory, which is the free one in bytes, are what Begin has found; 0 if the machine doesn't say.
	Processors int
	Memory     int64

	id, folder string
	zstd       bool
	sessions   chan struct{}
	copies     []string // the names of the gc roots that Supply has made

	describing sync.Mutex
	roots      []string
	paths      []narinfo.NarInfo // their closure, once a host lacks something
}

// Begin prepares the build host for a run.
func (b *BuildHost) Begin(ctx context.Context) error {
	b.id, b.sessions = rand.Text(), make(chan struct{}, buildHostSessions)
	said, err := b.ask(ctx, "preparing the build", "begin")
	if err != nil {
		return err
	}
	b.folder, b.zstd = said["folder"], said["zstd"] != ""
	b.Processors, _ = strconv.Atoi(said["processors"])
	if kib, err := strconv.ParseInt(said["memory"], 10, 40); err == nil {
		b.Memory = kib << 10
	}
	if len(b.HostKeys) == 0 && said["host-key"] != "" {
		b.HostKeys = strings.Split(said["host-key"], "\n")
	}
	return nil
}

// Roots is a folder on the build host for gc roots. End removes it.
func (b *BuildHost) Roots() string { return b.folder }

// End removes the run's gc roots and keys, also when ctx has ended.
func (b *BuildHost) End(ctx context.Context) error {
	return b.cleanUp(ctx, append([]string{"end"}, b.copies...)...)
}

func (b *BuildHost) cleanUp(ctx context.Context, call ...string) error {
	ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), cleanupLimit, fmt.Errorf("no answer within %v", cleanupLimit))
	defer cancel()
	_, err := b.ask(ctx, "cleaning up", call...)
	return err
}

// text is a script that calls a function of buildhost.sh.
func (b *BuildHost) text(call ...string) string {
	return b.textWith("buildhost.sh", call...)
}

// textWith is a script that calls a function of a file.
func (b *BuildHost) textWith(file string, call ...string) string {
	return scripts.Program(file, shell.Vars{"name": b.id}).Call(call[0], call[1:]...).String()
}

// inSession calls do when a session is free.
func (b *BuildHost) inSession(ctx context.Context, do func() error) error {
	select {
	case b.sessions <- struct{}{}:
		defer func() { <-b.sessions }()
		return do()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// retry calls do again over a new connection if the old one is lost, as when the run deploys the build host too.
func (b *BuildHost) retry(ctx context.Context, do func() error) error {
	return reconnecting(ctx, b.Host, func() error { return b.inSession(ctx, do) })
}

// ask calls a function that prints lines NAME VALUE. Several values of one name are joined as lines.
func (b *BuildHost) ask(ctx context.Context, doing string, call ...string) (map[string]string, error) {
	var answer bytes.Buffer
	err := b.retry(ctx, func() error {
		answer.Reset()
		return b.Host.Run(ctx, remote.Script{Doing: doing, Text: b.text(call...), Output: &answer})
	})
	said := map[string]string{}
	for line := range strings.Lines(answer.String()) {
		name, value, _ := strings.Cut(line, " ")
		said[name] = strings.TrimSpace(said[name] + "\n" + strings.TrimSpace(value))
	}
	return said, err
}

// Run implements [child.Runner] for Nix on the build host. It uses only a command's name, arguments, subject
// and outputs, and starts it again after a lost connection.
func (b *BuildHost) Run(ctx context.Context, c child.Command) (child.Result, error) {
	function := "answer"
	if c.Stderr != nil {
		function = "work"
	}
	most := int64(remote.MostAnswer)
	if c.Stdout != nil {
		most = mostPathInfo // it is read as it comes
	}
	var out *parted
	err := b.retry(ctx, func() error {
		out = &parted{messages: c.Stderr, most: most}
		text := b.textWith("buildhostrun.sh", append([]string{function, c.Name}, c.Args...)...)
		return b.Host.Run(ctx, remote.Script{Doing: "running Nix", Text: text, Output: out, Most: -1, Timeout: -1, Attended: true})
	})
	if failed, ok := errors.AsType[*remote.ExitError](err); ok {
		return child.Result{}, &child.Error{Subject: c.Subject, ExitCode: failed.Status, Stderr: failed.Words}
	}
	switch {
	case ctx.Err() != nil:
		return child.Result{}, context.Cause(ctx)
	case err != nil || c.Stderr != nil:
		return child.Result{Stdout: out.rest.Bytes()}, err
	}
	var plain bytes.Buffer
	if c.Stdout == nil {
		c.Stdout = &plain
	}
	unzipped, err := gzip.NewReader(&out.rest)
	if err != nil {
		return child.Result{}, fmt.Errorf("%s: %w", c.Subject, err)
	}
	n, err := io.Copy(c.Stdout, io.LimitReader(unzipped, most+1))
	if n > most {
		return child.Result{}, fmt.Errorf("%s: %w", c.Subject, tooLong(most))
	}
	return child.Result{Stdout: plain.Bytes()}, err
}

func tooLong(most int64) error {
	return &remote.LimitError{Text: "the answer has more than " + bytesize.Text(most)}
}

// parted passes on what comes before the first NUL, unless messages is nil, and keeps the rest. It fails
// if that has more than most bytes.
type parted struct {
	messages io.Writer
	rest     bytes.Buffer
	most     int64
}

func (p *parted) Write(all []byte) (int, error) {
	rest := all
	if p.messages != nil {
		before, after, found := bytes.Cut(all, []byte{0})
		_, _ = p.messages.Write(before) // the build goes on without a reader
		if rest = after; found {
			p.messages = nil
		}
	}
	if int64(p.rest.Len()+len(rest)) > p.most {
		return 0, tooLong(p.most)
	}
	p.rest.Write(rest)
	return len(all), nil
}

// Supply copies derivations and sources to a build host, which h leads to. job only has the functions for progress.
func (e Engine) Supply(ctx context.Context, b *BuildHost, h Host, needs []nodemap.Need, job Job) (Sent, error) {
	if len(needs) == 0 {
		return Sent{}, nil
	}
	e.Via, e.NoSubstitute = nil, false // these are about the way to the nodes
	job.inputs = lists.Union(Job{Needs: needs, Derivations: true}.roots())
	b.copies = append(b.copies, path.Base(job.inputs[0]))
	return e.Copy(ctx, h, job)
}

// Built names paths that hosts may need. Systems share most of their closures, so one question covers them all.
func (b *BuildHost) Built(needs []nodemap.Need) {
	b.describing.Lock()
	defer b.describing.Unlock()
	b.roots, b.paths = append(b.roots, Job{Needs: needs}.roots()...), nil
}

// Inspect is [Inspect] for a system on the build host.
func (b *BuildHost) Inspect(ctx context.Context, toplevel string) (s host.System, err error) {
	err = b.retry(ctx, func() (err error) {
		s, err = InspectThere(ctx, b.Host, toplevel)
		return err
	})
	return s, err
}

// contents describes the closure of a job.
func (b *BuildHost) contents(ctx context.Context, job Job) ([]narinfo.NarInfo, error) {
	all, err := b.closure(ctx)
	if err != nil {
		return nil, b.failure(err)
	}
	wanted := leadTo(all, job.roots())
	paths := slices.DeleteFunc(slices.Clone(all), func(p narinfo.NarInfo) bool { return !wanted[p.StorePath] })
	if len(paths) != len(wanted) {
		return nil, b.failure(errors.New("its store describes only a part of the closure"))
	}
	return paths, nil
}

func (b *BuildHost) closure(ctx context.Context) (_ []narinfo.NarInfo, err error) {
	b.describing.Lock()
	defer b.describing.Unlock()
	if b.paths == nil {
		ctx, cancel := context.WithTimeoutCause(ctx, validityTimeout, fmt.Errorf("nix path-info: no answer within %v", validityTimeout))
		defer cancel()
		b.paths, err = Engine{Runner: b}.query(ctx, b.roots...)
	}
	return b.paths, err
}

// failure keeps only the words of an error, so that nobody takes it for one of a node's own host. They
// can quote an answer of any length.
func (b *BuildHost) failure(err error) error {
	return message.Of(err).Edit(func(text string) string { return fmt.Sprintf("build host %s: %.4000s", b.Name, text) }).Err()
}

// SurveyFrom is [Engine.Survey] for a system on a build host.
func (e Engine) SurveyFrom(ctx context.Context, b *BuildHost, h Surveyor, toplevel string) (Survey, error) {
	paths, err := b.contents(ctx, Job{Toplevel: toplevel})
	if err != nil {
		return Survey{}, err
	}
	e.Packer = nil // this machine lacks the new paths
	return e.survey(ctx, h, paths)
}

// Reader runs scripts that read the build host's store.
func (b *BuildHost) Reader() Surveyor { return patiently{b} }

// patiently runs scripts on a build host when a session is free. Its errors are only text, so that none passes for the
// loss of the node that the files are read for.
type patiently struct{ b *BuildHost }

func (p patiently) Run(ctx context.Context, s remote.Script) error {
	err := p.b.retry(ctx, func() error {
		if answer, ok := s.Output.(*bytes.Buffer); ok {
			answer.Reset()
		}
		return p.b.Host.Run(ctx, s)
	})
	if err != nil {
		return p.b.failure(err)
	}
	return nil
}
