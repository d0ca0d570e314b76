package pasted

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
)

// This file finds our verb, and the hosts that a line without a selection means.

// typedVerb is the first word of the line that is no flag.
func (t *translation) typedVerb() string { return slices.Concat(t.verb, t.words, []string{""})[0] }

// dropUnused leaves out the flags of a deploy that its dry run doesn't have. Those that select nodes stay, and so prevent a suggestion.
func (t *translation) dropUnused() {
	if t.their("dry", "dry-run") == "" || t.verb[0] != "plan" {
		return
	}
	plan, _, _ := t.Root().Find(t.verb) // plan is one of our verbs
	t.flags = slices.DeleteFunc(t.flags, func(words []string) bool {
		name := flagName(words)
		isUnused := plan.Flags().Lookup(name) == nil && !slices.Contains(append(t.Selection, "plan"), name)
		if isUnused {
			t.drop("--"+name, "a plan changes nothing")
		}
		return isUnused
	})
}

// takeWord removes the first argument if it is one of these, and reports whether it was.
func (t *translation) takeWord(words ...string) bool {
	if len(t.words) == 0 || !slices.Contains(words, t.words[0]) {
		return false
	}
	t.words = t.words[1:]
	return true
}

// chooseVerb finds our verb for the line, and reports whether there is one.
func (t *translation) chooseVerb() bool {
	typed := t.typedVerb()
	rollback, dryRun := t.their("rollback") != "", t.their("dry", "dry-run") != ""
	onlyRefs := !slices.ContainsFunc(t.words, func(word string) bool { return !t.IsRef(word) })
	row, isTheirs := peers.Find(peers.Verb, typed)
	switch {
	case t.KeysIsGoal:
		t.verb = []string{"secrets"}
		i := slices.Index(t.words, "keys")
		if i < 0 {
			return false
		}
		t.words = slices.Delete(t.words, i, i+1)
	case t.verb != nil:
	case onlyRefs && t.tool == peers.DeployRS && (t.isDeployRS || t.MapOf != "" || len(t.words) > 0):
		t.verb = []string{"apply"}
		t.isForeign = t.isForeign || t.isDeployRS && len(t.words) == 0
		t.keepStop()
	case !isTheirs || !row.IsCommand():
		return false // without a verb, nothing says that the user wants to deploy
	default:
		t.verb, t.words = strings.Fields(row.Ours)[1:], t.words[1:]
		t.isForeign = true
	}
	switch {
	case typed != "machines":
	case t.takeWord("update"):
		t.verb[0] = "apply"
	case !t.takeWord("list"):
		return false
	}
	t.keepRebuildDefaults(typed)
	switch {
	case rollback && dryRun:
		return false
	case rollback && typed == "boot":
		t.verb = []string{"rollback", "--goal", "boot"}
	case rollback:
		t.verb = []string{"rollback"}
		t.takeWord("switch")
		return typed == "switch" || typed == "apply"
	case dryRun && (t.verb[0] == "build" || t.takeWord("build")):
		t.verb = []string{"build", "--dry-run"}
	case dryRun && !slices.Contains([]string{"apply", "switch", "boot"}, t.verb[0]):
		return false
	case dryRun:
		t.verb[0] = "plan"
		t.takeWord("switch")
		if goal := t.typedGoal(typed); goal != "" {
			t.add("--goal", goal)
		}
	}
	return true
}

// typedGoal takes the goal out of boot, apply boot or apply test; empty if the line has none of these.
func (t *translation) typedGoal(verb string) string {
	for _, goal := range []string{"boot", "test"} {
		if verb == "apply" && t.takeWord(goal) {
			return goal
		}
	}
	if verb == "boot" {
		return verb
	}
	return ""
}

// keepRebuildDefaults finds out whether the line is for nixos-rebuild or nh, and adds --local where they would take the
// machine that they run on. A line that selects nodes in our way keeps the meaning that it has for us.
func (t *translation) keepRebuildDefaults(verb string) {
	hasNode := slices.ContainsFunc(t.words, func(word string) bool { return !nodemap.IsFlake(word) })
	hasTheirForm := t.tool == peers.NixosRebuild && !hasNode && !t.hasAny("on", "groups", "all", "exclude", "retry-failed", "plan")
	t.isRebuild = t.tool == peers.Nh || hasTheirForm && (t.isForeign || t.fixesRef) && !t.isDeployRS
	_, node, _ := strings.Cut(t.valueOf("flake"), "#")
	// colmena's build, like ours, means all nodes.
	buildsThisMachine := t.isRebuild && (t.tool == peers.Nh || t.hasAny("flake")) && !hasNode && node == "" && !t.hasAny("on")
	switch {
	case t.hasAny("target-host", "local"), slices.Contains(buildVerbs, verb) && !buildsThisMachine:
	case t.isRebuild && node != "" && node != t.Machine:
		t.add("--local")
		t.notes = append(t.notes, "without --target-host, nixos-rebuild updates this machine; to reach "+node+" over SSH, leave out --local")
	case t.isRebuild, hasTheirForm && node == "":
		t.add("--local")
	}
}

// keepStop ends a deploy of a whole flake at its first failure, as deploy-rs does.
func (t *translation) keepStop() {
	isTheirs := t.isDeployRS || t.MapOf == peers.DeployRS
	if isTheirs && !t.hasNodeInRef() && !t.hasAny("on", "target-host", "max-failures") {
		t.add("--max-failures", "0")
		t.notes = append(t.notes, "a failure stops the run, but unlike in deploy-rs, the hosts before it aren't rolled back")
	}
}
