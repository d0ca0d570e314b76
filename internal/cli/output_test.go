package cli

import (
	"bytes"
	"encoding/json"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// A flake reference and what Nix prints can contain a password, and logs of build servers keep
// what we print.
func TestOutputHasNoPassword(t *testing.T) {
	const url = "https://me:t0ps@git.example/fleet"
	bin := t.TempDir()
	nix := "#!/bin/sh\necho \"fetching '" + url + "'\" >&2\necho \"error: unable to download '" + url + "'\" >&2\nexit 1\n"
	if err := os.WriteFile(filepath.Join(bin, "nix"), []byte(nix), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, verb := range []string{"apply", "apply --json", "status", "check", "hostkeys"} {
		var text bytes.Buffer
		Run(t.Context(), Process{
			Args: append(strings.Fields(verb), "git+"+url+"#nodes"), Dir: t.TempDir(), Stdout: &text, Stderr: &text,
			Env: []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir(), "HOME=" + t.TempDir()},
		})
		got := text.String()
		if strings.Contains(got, "t0ps") || !strings.Contains(got, "fetching 'https://xxxxx@git.example") || !strings.Contains(got, "unable to download 'https://xxxxx@git.example") {
			t.Errorf("%s:\n%s", verb, got)
		}
	}
}

// What a command prints for exec stays as it is.
func TestCommandOutputStaysAsItIs(t *testing.T) {
	for _, asJSON := range []bool{false, true} {
		var text bytes.Buffer
		out := newOutput(Process{Stdout: &text, Stderr: &text}, asJSON, false, false)
		out.emit(report.Record{Output: &report.Output{Node: "web", Stream: report.Stdout, Text: "https://me:t0ps@git.example"}})
		if got := text.String(); !strings.Contains(got, "https://me:t0ps@git.example") {
			t.Errorf("got %s", got)
		}
	}
}

// No record shows a secret, however it got there: not on a terminal, not as JSON and not in the report.
func TestRecordsHaveNoSecret(t *testing.T) {
	const key = "-----BEGIN KEY-----\nb3BlbnNzaC1rZXktdjEAAAAA\nhunter2 \"quoted\"\n-----END KEY-----\n"
	source := nodemap.Source{File: "/x"}
	secrets := vault.New(map[string]redact.Secret{source.Key(): redact.New(key), "web": redact.New("web")})
	now, name := time.Now(), "web"
	records := []report.Record{
		{Announce: &report.Announce{Node: name}},
		{Progress: &report.Progress{Node: name, Phase: report.After, Text: "token: b3BlbnNzaC1rZXktdjEAAAAA", FromHost: true}},
		{Phase: &report.Phase{Node: name, Name: report.After, Step: "login", Detail: "failed: " + key, Output: strings.ReplaceAll(key, "\n", "\r\n"), Notes: []string{`hunter2 \"quoted\"`}}},
		{Status: &report.Status{Node: name, Drift: []string{"/etc/x: " + key}}},
		{Facts: &report.Facts{Node: name, Facts: []report.Fact{{Name: "x", Value: json.RawMessage(`{"a":"hunter2 \"quoted\""}`)}}}},
		{Result: &report.Result{Node: name, Verdict: verdict.Degraded, Reason: message.Of(url.QueryEscape(key))}},
		{Summary: &report.Summary{Time: now, Failed: []string{name}}},
	}
	for _, asJSON := range []bool{false, true} {
		var text bytes.Buffer
		p := Process{Stdout: &text, Stderr: &text, redactor: &pipeline.Redactor{}, Dir: t.TempDir()}
		p.redactor.Add(secrets.Secrets(), []nodemap.Node{{Name: name}})
		out := newOutput(p, asJSON, false, true)
		out.head = history.Head{Verb: "apply", Time: now}
		out.keep(p, "reports")
		for _, r := range records {
			out.emit(r)
		}
		out.close()
		files, _ := filepath.Glob(filepath.Join(p.Dir, "reports", "*.jsonl"))
		kept, err := os.ReadFile(strings.Join(files, ""))
		if err != nil {
			t.Fatal(err)
		}
		log, _ := os.ReadFile(strings.TrimSuffix(files[0], ".jsonl") + ".logs/web.log")
		for where, text := range map[string]string{"output": text.String(), "report": string(kept), "log": name + ": " + string(log)} {
			if strings.Contains(text, "hunter2") || strings.Contains(text, "b3Blbn") || !strings.Contains(text, "xxxxx") || !strings.Contains(text, name) {
				t.Errorf("JSON %t, %s:\n%s", asJSON, where, text)
			}
		}
	}
}
