package layout

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	commentLine  = regexp.MustCompile(`(?m)^ *#.*\n`)
	jobList      = regexp.MustCompile(`(?m)^jobs:`)
	jobStart     = regexp.MustCompile(`(?m)^  [\w-]+:`)
	stepStart    = regexp.MustCompile(`(?m)^ +- `)
	usedAction   = regexp.MustCompile(`\buses: *(.*)`)
	pinnedAction = regexp.MustCompile(`^[\w./-]+@[0-9a-f]{40} # v\d+\.\d+\.\d+$`)
	usedImage    = regexp.MustCompile(`\b(?:image|container): +(\S+)`)
	pinnedImage  = regexp.MustCompile(`^\S+:\S+@sha256:[0-9a-f]{64}$`)
	permissions  = regexp.MustCompile(`(?m)^permissions:`)
	mayWrite     = regexp.MustCompile(`([\w-]+): +["']?write`)
	onlyPublish  = regexp.MustCompile(`^uses: actions/download-artifact@|^run: gh release create [\w $"./*-]+\n +env:`)
)

// weaknesses says how others could get their code into a workflow's run, or its token out of it.
func weaknesses(workflow string) (found []string) {
	need := func(holds bool, otherwise string) {
		if !holds {
			found = append(found, otherwise)
		}
	}
	workflow = commentLine.ReplaceAllString(workflow, "")
	for _, m := range usedAction.FindAllStringSubmatch(workflow, -1) {
		need(pinnedAction.MatchString(m[1]), "pin the action as NAME@COMMIT # vX.Y.Z: "+m[1])
	}
	for _, m := range usedImage.FindAllStringSubmatch(workflow, -1) {
		need(pinnedImage.MatchString(m[1]), "pin the image as NAME:TAG@DIGEST: "+m[1])
	}
	head, jobs, _ := strings.Cut(workflow, "\njobs:")
	need(permissions.MatchString(head) && !mayWrite.MatchString(head), "the workflow needs permissions that at most read")
	need(!strings.Contains(head, "pull_request_target") && !strings.Contains(head, "workflow_run"), "strangers can start a run with our rights")
	releases := mayWrite.MatchString(jobs)
	for _, job := range jobStart.Split(jobs, -1) {
		writes := mayWrite.FindAllStringSubmatch(job, -1)
		for _, m := range writes {
			need(m[1] == "contents", "a release needn't write "+m[1])
		}
		_, steps, _ := strings.Cut(job, "steps:")
		for _, step := range stepStart.Split(steps, -1)[1:] {
			has := func(text string) bool { return strings.Contains(step, text) }
			need(!has("actions/checkout@") || has("persist-credentials: false"), "a checkout needs persist-credentials: false")
			need(!has("actions/setup-go@") || has(".x\n") && has("check-latest: true"), "Go needs its newest fixes: go-version: 1.N.x, check-latest: true")
			cached := has("actions/cache") || has("actions/setup-go@") && !has("cache: false")
			need(!releases || !cached, "a release must use no cache")
			need(writes == nil || onlyPublish.MatchString(step), "a job that writes may only publish: "+step)
		}
	}
	return found
}

// This includes the workflows that people copy from our documents, examples and templates.
func TestWorkflowsArePinnedAndConfined(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "git", "-C", project, "ls-files", "*.yml", "*.yaml", "*.md").Output()
	if err != nil {
		t.Skip("not a Git checkout")
	}
	seen := 0
	for name := range strings.FieldsSeq(string(out)) {
		texts := []string{projectFile(t, name)}
		if strings.HasSuffix(name, ".md") {
			texts = fence.FindAllString(texts[0], -1)
		}
		for _, text := range texts {
			if !jobList.MatchString(text) && !usedAction.MatchString(text) {
				continue
			}
			seen++
			for _, weakness := range weaknesses(text) {
				t.Errorf("%s: %s", name, weakness)
			}
		}
	}
	if seen < 3 {
		t.Errorf("only %d workflows were found", seen)
	}
}

func TestWeakenedWorkflowsAreFound(t *testing.T) {
	for _, c := range []struct{ workflow, pattern, with, want string }{
		{"test", `@[0-9a-f]{40}`, "@v4", "pin the action"},
		{"test", ` # v.*`, "", "pin the action"},
		{"test", `@sha256:\w+`, "", "pin the image"},
		{"test", `container:\n.*\n.*`, "container: debian", "pin the image"},
		{"test", `permissions:\n.*`, "", "at most read"},
		{"test", `contents: read`, "contents: write", "at most read"},
		{"test", `pull_request`, "pull_request_target", "strangers"},
		{"test", `persist-`, "# persist-", "persist-credentials"},
		{"release", `\{\}`, "write-all", "at most read"},
		{"release", `go-version: .*`, "go-version-file: go.mod", "newest fixes"},
		{"release", `cache: false`, "", "no cache"},
		{"release", `contents: read`, "contents: write", "only publish"},
		{"release", `contents: write`, "$0\n      packages: write", "needn't write"},
		{"release", `download-artifact`, "checkout", "only publish"},
		{"release", `gh release .*`, "$0 && dist/run", "only publish"},
	} {
		text := regexp.MustCompile(c.pattern).ReplaceAllString(projectFile(t, ".github/workflows/"+c.workflow+".yml"), c.with)
		if got := weaknesses(text); !slices.ContainsFunc(got, func(s string) bool { return strings.Contains(s, c.want) }) {
			t.Errorf("%s.yml with %q for %q: got %q, want %q", c.workflow, c.with, c.pattern, got, c.want)
		}
	}
}

func projectFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(project, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
