package fleet

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"filippo.io/age"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// bird is in each secret of the canary. In base64 it has one of three forms, by what stands before it.
const bird = "hunter2"

var birds = []string{bird, "aHVudGVyM", "h1bnRlcj", "odW50ZXIy"}

// canary is a deployer with secrets, of which nothing may be seen but where they belong.
type canary struct {
	*testing.T
	home    string
	sources []nodemap.Source
	// broken fails after it has printed a secret.
	broken   nodemap.Source
	toplevel string
	seals    planfile.Sealer
	// hidden counts the secrets that were taken out of the output of each verb.
	hidden map[string]int
}

// TestCanary takes 100 random maps, or DEPLOY_SSH_JOBS, with secrets in all places through apply, plan, status and report. Their hosts print
// what they get in many forms, and fail with it. The plain text is in no output and in no file of the deployer.
func TestCanary(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	c := &canary{T: t, home: t.TempDir(), toplevel: hosttest.WriteSystem(t, "new"), seals: planfile.NewSealer([]byte("key")), hidden: map[string]int{}}
	c.makeSources()
	for i := range uint64(howMany(t, 100)) {
		c.fly(i)
		if t.Failed() {
			t.Fatalf("map %d", i)
		}
	}
	for _, verb := range []string{"plan", "apply", "status"} {
		if c.hidden[verb] == 0 {
			t.Errorf("%s had no secret to hide", verb)
		}
	}
	c.searchFiles()
}

func (c *canary) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// search fails the test if a text has a secret.
func (c *canary) search(where string, text []byte) {
	c.Helper()
	for _, bird := range birds {
		if at := bytes.Index(text, []byte(bird)); at >= 0 {
			c.Errorf("%s has a secret: %q", where, text[max(0, at-200):min(len(text), at+100)])
			return
		}
	}
}

// makeSources writes the secrets of all maps: passwords, files with names for them, keys and binary data.
func (c *canary) makeSources() {
	//lint:ignore SA1019 most users have such keys
	key, err := age.GenerateX25519Identity()
	c.check(err)
	dir := filepath.Join(c.home, "sources")
	c.check(os.Mkdir(dir, 0o700))
	c.check(os.WriteFile(filepath.Join(dir, "keys"), []byte(key.String()), 0o600))
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 60 {
		word := fmt.Sprintf("%08x%s%04x", random.Uint32(), bird, random.IntN(1<<16))
		text := []string{
			word, word + "\n", `it's "` + word + `" & \%é/`, "DB_HOST=localhost\nDB_PASSWORD=" + word + "\n", `{"user":"me","password":"` + word + `"}`,
			"-----BEGIN PRIVATE KEY-----\n" + strings.Repeat(word+base64.StdEncoding.EncodeToString([]byte(word))+"\n", 9), "\x00\xff" + word + "\xfe",
		}[i%7]
		path := filepath.Join(dir, strconv.Itoa(i))
		source := nodemap.Source{File: path}
		switch {
		case i%5 == 0:
			var encrypted bytes.Buffer
			w, err := age.Encrypt(&encrypted, key.Recipient())
			c.check(err)
			_, err = io.WriteString(w, text)
			c.check(errors.Join(err, w.Close()))
			text, source = encrypted.String(), nodemap.Source{Age: path}
		case i%20 == 1:
			source = nodemap.Source{Command: []string{"cat", path}}
		}
		c.check(os.WriteFile(path, []byte(text), 0o600))
		c.sources = append(c.sources, source)
	}
	c.broken = nodemap.Source{Command: []string{"sh", "-c", `cat "$0"; cat "$0" >&2; exit 1`, filepath.Join(dir, "1")}}
}

// randomly is a source of random numbers for several goroutines.
type randomly struct {
	sync.Mutex
	rand.PCG
}

func (r *randomly) Uint64() uint64 {
	r.Lock()
	defer r.Unlock()
	return r.PCG.Uint64()
}

// nodes returns those of a random map: there are secrets in the node, in the defaults and in a module, each as a file on the
// host, in a file that a step puts there, as the input of a command, and in the module's configuration.
func (c *canary) nodes(random *rand.Rand) []nodemap.Node {
	source := func() nodemap.Source { return c.sources[random.IntN(len(c.sources))] }
	parts := func(name string) nodemap.Steps {
		text := func() nodemap.Text {
			used := source()
			if random.IntN(2) == 0 {
				used = nodemap.Source{Secret: name}
			}
			return nodemap.Text{{Text: "password="}, {Secret: &used}, {Text: "\n"}}
		}
		command := nodemap.Command{Words: []string{"login"}}
		all := []nodemap.Step{
			{Name: name + " file", Put: &nodemap.Put{Path: "/etc/" + name, Text: text()}},
			{Name: name + " login", Run: command, Stdin: text(), Undo: command, Place: nodemap.Place{On: []string{"", "deployer"}[random.IntN(2)]}},
			{Name: name + " check", Check: &nodemap.Check{Run: command}, Run: command, Stdin: text(), Always: true},
			{Name: name + " old file", Put: &nodemap.Put{Path: "/etc/old-" + name, Text: nodemap.Plain("nothing\n")}},
		}
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		all = all[:1+random.IntN(2)]
		cut := random.IntN(len(all))
		return nodemap.Steps{Before: all[:cut], After: all[cut:], Secrets: map[string]nodemap.Secret{name: {Source: source(), Restart: []string{name + ".service"}}}}
	}
	m := nodemap.Map{Ref: ".#nodes", Steps: parts("shared")}
	for i := range 1 + random.IntN(6)/5 {
		own, module := parts("own"), parts("module")
		config, err := json.Marshal(map[string]any{"password": source()})
		c.check(err)
		m.Nodes = append(m.Nodes, nodemap.Node{
			Name: fmt.Sprint("web", i), Selected: true, Toplevel: storepath.MustParse(c.toplevel), Before: own.Before, After: own.After, Secrets: own.Secrets,
			Modules: []nodemap.Module{{Name: "postgres", Place: "nodes.web.modules.postgres", Config: config, Before: module.Before, After: module.After, Secrets: module.Secrets}},
		})
	}
	m, err := settings.Complete(m, settings.Environment{})
	c.check(err)
	return m.Nodes
}

// fly takes one map through apply, and through plan or status.
func (c *canary) fly(number uint64) {
	source := &randomly{}
	source.Seed(number, 0)
	random := rand.New(source)
	nodes := c.nodes(random)
	local := child.Local{Dir: c.home, Env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.home, "DEPLOY_SSH_AGE_KEY_FILE=" + filepath.Join(c.home, "sources/keys")}}
	if number%100 == 0 {
		nodes[0].Secrets["broken"] = nodemap.Secret{Source: c.broken}
		_, err := vault.Open(c.Context(), local, nodes, nil)
		if err == nil {
			c.Fatal("a command that fails has a secret")
		}
		c.search("the error", []byte(err.Error()))
		delete(nodes[0].Secrets, "broken")
	}
	secrets, err := vault.Open(c.Context(), local, nodes, nil)
	c.check(err)
	synctest.Test(c.T, func(t *testing.T) {
		f := &flight{canary: c, random: random, vault: secrets, texts: secrets.Secrets(), nodes: nodes}
		slices.SortFunc(f.texts, func(a, b redact.Secret) int { return strings.Compare(a.Reveal(), b.Reveal()) })
		f.redactor = redact.NewRedactor(f.texts...)
		if f.apply(t.Context(), number); number%2 == 0 {
			f.plan(t.Context())
		} else {
			f.status(t.Context())
		}
	})
}

// flight is a map on its way through the verbs.
type flight struct {
	*canary
	random   *rand.Rand
	vault    *vault.Vault
	texts    []redact.Secret
	redactor redact.Redactor
	nodes    []nodemap.Node
}

// fleet returns one with new hosts, and what ends its output. The records go the way that they take in package cli.
func (f *flight) fleet(verb string, more ...report.Handler) (*Fleet, func(*report.Summary)) {
	var text, asJSON bytes.Buffer
	handlers := append(more, report.NewJSON(&asJSON, false), &screen.Text{Out: &text, Err: &text, Plans: plan.Form{}, Verbose: true})
	emit := func(r report.Record) {
		r = redact.In(f.redactor, r, map[string]bool{"web0": true, "web1": true})
		for _, h := range handlers {
			f.check(h.Handle(r))
		}
	}
	s := newSite(f.T)
	s.SkipTranscript() // its hosts are random
	states := []host.SecretState{host.SecretMissing, host.SecretChanged, host.SecretSame}
	for _, node := range f.nodes {
		m := s.Add(node.Name)
		m.SecretStates, m.Latency = map[string]host.SecretState{}, 0 // its time is real
		for name := range node.Secrets {
			m.SecretStates[name] = states[f.random.IntN(len(states))]
		}
	}
	fleet := s.secretFleet(f.vault, emit)
	fleet.Copier.Runner = hosttest.EmptyStore{}
	fleet.Open = func(ctx context.Context, n nodemap.Node) (remote.Connection, error) {
		way, err := s.Connect(ctx, n)
		if way, ok := way.(*remotetest.Host); ok {
			run := way.OnScript
			way.OnScript = func(ctx context.Context, script string, output io.Writer) (int, error) {
				f.search("a script", []byte(script))
				return run(ctx, script, output)
			}
		}
		return way, err
	}
	fleet.Ask = func(question.Asker) deploy.Asker { return parrot{f} }
	fleet.Act = func(action.Actor) deploy.Actor { return parrot{f} }
	fleet.Place = func(n nodemap.Node, set *placement.Set) deploy.Placer {
		return parrotDrawer{s.Placer(n, set), parrot{f}}
	}
	emit(report.Record{Run: &report.Run{Protocol: report.Protocol, Source: ".#nodes", Goal: string(job.GoalSwitch)}})
	return fleet, func(summary *report.Summary) {
		emit(report.Record{Summary: summary})
		f.search(verb, text.Bytes())
		f.search(verb+" --json", asJSON.Bytes())
		f.hidden[verb] += bytes.Count(text.Bytes(), []byte(redact.Mark))
	}
}

func (f *flight) plan(ctx context.Context) {
	fleet, end := f.fleet("plan")
	all := fleet.StartPlan(ctx, f.nodes, deploy.PlanOptions{}).Finish(ctx, nil)
	end(report.Summarize(all, false, 0))
	file := planfile.Plan{SealedBy: f.seals.Name()}
	for i, n := range f.nodes {
		planned := planfile.Redact(f.redactor, all[i], nil)
		file.Nodes = append(file.Nodes, planfile.Node{Node: n, Planned: planned, Seals: f.seals.Seals(n, f.vault.Get, nil)})
	}
	text, err := planfile.Encode(file)
	f.check(err)
	f.search("the plan file", text)
}

func (f *flight) apply(ctx context.Context, number uint64) {
	var kept []report.Handler
	if number%2 == 0 && number/2 < history.MaxRuns {
		writer := history.NewWriter(filepath.Join(f.home, "reports"), history.Head{Verb: "apply", Time: time.Unix(int64(number), 0)})
		defer writer.Close()
		kept = append(kept, writer)
	}
	fleet, end := f.fleet("apply", kept...)
	fleet.Force = f.random.IntN(4) == 0
	fleet.rebootWith(fleet.Goal, f.random.IntN(8) == 0)
	end(report.Summarize(fleet.Run(ctx, f.nodes, nil), false, 0))
}

func (f *flight) status(ctx context.Context) {
	fleet, end := f.fleet("status")
	end(report.Summarize(fleet.Status(ctx, f.nodes), false, 0))
}

// searchFiles looks at all files of the deployer, and shows its reports.
func (c *canary) searchFiles() {
	dir := filepath.Join(c.home, "reports")
	runs, err := history.Heads(dir)
	c.check(err)
	runs, err = history.Load(dir, runs...)
	c.check(err)
	if len(runs) == 0 {
		c.Error("there is no report")
	}
	for _, run := range runs {
		var text bytes.Buffer
		shown := &screen.Text{Out: &text, Err: &text, Plans: plan.Form{}, Verbose: true}
		for _, r := range run.Ending() {
			c.check(shown.Handle(r))
		}
		c.search("report", text.Bytes())
	}
	c.check(filepath.WalkDir(c.home, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "sources":
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		text, err := os.ReadFile(path)
		c.search(path, text)
		return err
	}))
}

// parrot is a host that says what it has heard, and often fails.
type parrot struct{ *flight }

// says returns a secret as some program would print it.
func (p parrot) says() string { return p.prints(p.texts[p.random.IntN(len(p.texts))].Reveal()) }

func (p parrot) prints(text string) string {
	quoted, err := json.Marshal(text)
	p.check(err)
	switch p.random.IntN(40) / 3 {
	case 0:
		return string(quoted)
	case 1:
		quoted, _ = json.Marshal(string(quoted))
		return string(quoted)
	case 2:
		return strconv.Quote(text)
	case 3:
		return "https://h/?a=" + url.QueryEscape(text) + "&b"
	case 4:
		return "https://h/" + url.PathEscape(text) + "/x"
	case 5:
		return "Basic " + base64.StdEncoding.EncodeToString([]byte("user"[:p.random.IntN(4)]+text))
	case 6:
		return "+ login '" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	case 7:
		return strings.ReplaceAll(text, "\n", "\r\n")
	case 13: // a line that is broken somewhere
		return strings.Repeat("-", 16<<10-p.random.IntN(len(text)+20)) + text
	}
	return "error: " + text + ": no"
}

func (p parrot) fails(of int) error {
	if p.random.IntN(of) == 0 {
		return errors.New(p.says())
	}
	return nil
}

func (p parrot) Ask(_ context.Context, checks []nodemap.Check) ([]steps.Answer, error) {
	asked, err := json.Marshal(checks)
	p.check(err)
	p.search("a question", asked)
	answers := make([]steps.Answer, len(checks))
	for i, check := range checks {
		answers[i] = steps.Answer{Holds: check.Fact == "program" || p.random.IntN(2) == 0, Saw: p.says(), Err: p.fails(40)}
		if check.Fact == "file" {
			answers[i].Differs = []match.Difference{{At: "mode", From: p.says(), To: "0600"}, {From: steps.OtherContent}}
		}
		if answers[i].Err != nil {
			answers[i].Holds = false
		}
	}
	return answers, nil
}

func (p parrot) Await(ctx context.Context, check nodemap.Check, _ time.Duration, progress func(string)) (steps.Answer, error) {
	progress(p.says())
	answers, err := p.Ask(ctx, []nodemap.Check{check})
	answers[0].Holds = answers[0].Err == nil && p.random.IntN(8) > 0
	return answers[0], err
}

func (p parrot) Do(_ context.Context, step nodemap.Step, output io.Writer) error {
	text := step.Stdin
	if step.Put != nil {
		text = step.Put.Text
	}
	heard, err := p.vault.Fill(text)
	p.check(err)
	_, _ = io.WriteString(output, p.prints(heard.Reveal())+"\n"+p.says())
	if p.random.IntN(100) == 0 { // what a crash prints
		trace := make([]byte, 1<<20)
		trace = fmt.Appendf(trace[:runtime.Stack(trace, true)], "%v %+v %#v %v", p.vault, *p.vault, heard, step)
		p.search("a crash", trace)
	}
	return p.fails(20)
}

func (p parrot) Undo(_ context.Context, _ nodemap.Step, output io.Writer) error {
	_, _ = io.WriteString(output, p.says())
	return p.fails(4)
}

func (p parrot) Outcome(context.Context, nodemap.Step, time.Time) (action.Outcome, error) {
	return action.Outcome{State: action.Ended, Err: p.fails(2)}, p.fails(20)
}

func (p parrot) Close(context.Context, ...host.OpenStep) error { return p.fails(20) }

func (p parrot) Contents(_ context.Context, files []nodemap.Put) ([]action.Content, error) {
	all := make([]action.Content, len(files))
	for i, put := range files {
		if len(put.Text.Secrets()) == 0 {
			all[i] = action.Content{Found: []byte("old\n" + p.says() + "\n"), Wanted: []byte(put.Text.String())}
		}
	}
	return all, p.fails(20)
}

// parrotDrawer is a placer that often fails with a secret.
type parrotDrawer struct {
	hosttest.Secrets
	parrot parrot
}

func (d parrotDrawer) Place(ctx context.Context, h placement.Host, due []string, since string) error {
	return errors.Join(d.parrot.fails(20), d.Secrets.Place(ctx, h, due, since))
}

func (d parrotDrawer) Restore(ctx context.Context, h placement.Host, next string) error {
	return errors.Join(d.parrot.fails(20), d.Secrets.Restore(ctx, h, next))
}

func (p parrot) Try(ctx context.Context, step nodemap.Step, output io.Writer) error {
	return p.Do(ctx, step, output)
}

func (parrot) Remember(context.Context) error { return nil }

func (parrot) Undoable(nodemap.Step) (activate.Undoable, error) { return activate.Undoable{}, nil }
