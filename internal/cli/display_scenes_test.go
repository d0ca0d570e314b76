package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var scenes = map[string]scene{
	"fleet": {shots: []shot{
		{second: 3, play: func(p *player) {
			p.plan(12)
			p.turn("web1", report.Copy)
			p.copying("web1", 1)
			p.turn("web2", report.Switch)
			p.hostSays("web2", "starting the following units: billing.service")
			p.turn("web3", report.Connect)
			p.turn("web4", report.Switch)
			p.hostSays("web4", "\x1b[2Jsetting up\t/etc...")
		}},
		{second: 33, play: func(p *player) {
			p.progress(report.Progress{Node: "web3", Verdict: verdict.Unreachable, Text: noRoute})
			p.copying("web1", 31)
			p.meter("web2", report.Switch, "systemd is still busy with: start of billing.service (30s)")
			p.hostSays("web4", "warning: not applying UID change of user ‘git’")
			say(p.Stderr, "warning: this run leaves no report: no space left on device")
		}},
		{second: 70, play: func(p *player) {
			p.result("web1", verdict.Switched, "")
			p.result("web2", verdict.Degraded, "billing.service failed: could not connect to server: Connection refused (port 5432)")
			p.result("web3", verdict.Unreachable, noRoute)
			p.result("web4", verdict.Switched, "")
			p.result("web5", verdict.HostKeyRefused, changedKey)
			for _, node := range p.nodes[5:] {
				p.result(node, verdict.Switched, "")
			}
			p.summary()
		}},
	}},
	"build": {shots: []shot{
		{second: 2, play: func(p *player) {
			p.meter("", report.Evaluate, "evaluated 4 of 12 systems")
			p.meter("", report.Build, "fetching 3 of 41: 12.0 MB of 310.5 MB")
			p.progress(report.Progress{Phase: report.Evaluate, Text: "warning: Git tree '/home/ada/fleet' is dirty"})
		}},
		{second: 95, play: func(p *player) {
			p.plan(12)
			p.meter("", report.Build, "building 3 of 6: linux-6.12.30, 25s")
		}},
	}},
	"copy": {shots: longCopy},
	"dumb": {env: []string{"TERM=dumb"}, shots: longCopy},
	"ctrl-c": {shots: []shot{longCopy[0], {second: 2, tmux: "send-keys C-c"}, {second: 3, play: func(p *player) {
		p.result("web1", verdict.NotStarted, "interrupted during the copy; the host was not changed")
		p.summary()
	}}}},
	"abandon": {shots: []shot{longCopy[0], {second: 2, tmux: "send-keys C-c"}, {play: func(*player) {
		Abandon()
		fmt.Print("$")
	}}}},
	"hundred": {shots: []shot{{play: crowd(100)}}},
	"resize": {shots: []shot{
		{play: func(p *player) {
			fmt.Fprint(p.Stderr, strings.Repeat("earlier output\n", 10))
			crowd(3)(p)
		}}, {second: 1, tmux: "resize-window -x 40 -y 22"}, {second: 2, tmux: "resize-window -x 100 -y 30"},
	}},
	"password": {shots: []shot{{}, {play: func(p *player) {
		defer p.display.pause()()
		typed, _ := askPassword(p.ctx, "password for sudo")
		say(p.Stderr, "%d characters", len(typed.Reveal()))
	}}, {second: 5, tmux: "send-keys hunter2 Enter"}}},
	"exec": {shots: []shot{{}, {play: func(p *player) {
		for _, stream := range []report.Stream{report.Stdout, report.Stderr, report.Stdout} {
			p.out.emit(report.Record{Output: &report.Output{Node: "web1", Stream: stream, Text: string(stream)}})
		}
	}}}},
}

const changedKey = `connecting to web5: the host shows a different key than the saved one
  expected: ED25519 SHA256:0Jv5b1m6mXkq2cW0m9n3o7p1r5t9v3x7z1B5D9F3H7J (/home/ada/.ssh/known_hosts line 7)
  shown:    ED25519 SHA256:9Kw4c2n7nYlr3dX1n0o4p8q2s6u0w4y8a2C6E0G4I8K
if it was reinstalled, remove the old key and run again:
  ssh-keygen -f '/home/ada/.ssh/known_hosts' -R 'web5'
Host key verification failed.`

const noRoute = "connecting to web3: ssh: connect to host web3 port 22: No route to host"

var longCopy = []shot{
	{second: 1, play: func(p *player) {
		p.plan(1)
		p.turn("web1", report.Copy)
		p.copying("web1", 1)
	}},
	{second: 2, play: func(p *player) {
		for p.second.Load() < 42 {
			p.copying("web1", int(p.second.Add(1)))
		}
	}},
}

func crowd(nodes int) func(*player) {
	return func(p *player) {
		p.plan(nodes)
		for _, node := range p.nodes {
			p.turn(node, report.Copy)
			p.copying(node, 5)
		}
		p.result("web1", verdict.Switched, "")
	}
}

func (p *player) plan(nodes int) {
	for i := range nodes {
		p.nodes = append(p.nodes, fmt.Sprint("web", i+1))
	}
	p.out.emit(report.Record{Phase: &report.Phase{Name: report.Evaluate, OK: true}})
	p.out.emit(report.Record{Plan: &report.Plan{Nodes: p.nodes}})
}

func (p *player) turn(node string, phase report.PhaseName) {
	p.out.emit(report.Record{Announce: &report.Announce{
		Time: p.now(), Node: node, Index: slices.Index(p.nodes, node) + 1, Total: len(p.nodes), Host: node, User: "root", Toplevel: "nixos-system-web",
	}})
	p.progress(report.Progress{Node: node, Phase: phase, Begins: true})
}

func (p *player) progress(r report.Progress) {
	r.Time = p.now()
	p.out.emit(report.Record{Progress: &r})
}

func (p *player) meter(node string, phase report.PhaseName, text string) {
	p.progress(report.Progress{Node: node, Phase: phase, Text: text, Meter: true})
}

func (p *player) hostSays(node, text string) {
	p.progress(report.Progress{Node: node, Phase: report.Switch, Text: text, FromHost: true})
}

func (p *player) copying(node string, seconds int) {
	p.meter(node, report.Copy, fmt.Sprintf("%d.0 MB of 600.0 MB, 10.0 MB/s, %d of 60 paths, sent as %d.0 MB", 10*seconds, seconds, 4*seconds))
}

func (p *player) result(node string, v verdict.Verdict, reason string) {
	row := v.Row()
	r := report.Result{Node: node, Verdict: v, Class: row.Class, HostChanged: row.HostChanged, Meaning: row.Meaning, Next: row.Next, Reason: message.Of(reason), Seconds: 2}
	r.Commands = advice.For(advice.Case{
		Decision: verdict.Decision{Verdict: v, Units: []string{"billing.service"}}, Node: node, Root: true, Left: true, Back: 17,
		Call: advice.Call{Verb: "apply", Reaches: true, Repeats: true, Retries: true},
	}).Commands
	if v.Good() {
		r.From, r.To = &host.Systems{Generation: 17}, &host.Systems{Generation: 18}
	}
	p.ended = append(p.ended, r)
	p.out.emit(report.Record{Result: &r})
}

func (p *player) summary() {
	p.out.emit(report.Record{Summary: report.Summarize(p.ended, p.ctx.Err() != nil, time.Duration(p.second.Load())*time.Second)})
}
