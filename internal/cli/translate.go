package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file turns a command line with another tool's words into the one to suggest. People paste suggestions, so one that
// lost a node or a flag would reach hosts that they never meant.

// foreignWord is an error about a verb or flag of another tool.
type foreignWord struct {
	cause error
	row   peers.Row
}

func (e foreignWord) Error() string { return e.cause.Error() + "; " + e.row.Remedy() }

func (e foreignWord) Unwrap() error { return e.cause }

// isCommand reports whether a row's remedy is a whole command of ours.
func isCommand(row peers.Row) bool { return strings.HasPrefix(row.Ours, "deploy-ssh ") }

// withTranslation adds the translated command line to an error, if the line was written for another tool. If there is none,
// a general remedy ends in an ellipsis, which is no valid argument.
func withTranslation(ctx context.Context, p Process, cmd *cobra.Command, err error) error {
	selection, needsNodes := errors.AsType[pipeline.SelectionError](err)
	if needsNodes && selection.Candidates != nil {
		return fmt.Errorf("%w; %s", err, withEachNode(ctx, p, selection.Candidates))
	}
	// Only the map can tell that keys isn't a node.
	keysIsGoal := cmd.Name() == "apply" && errors.As(err, new(*flake.MapError)) && strings.Contains(err.Error(), `"keys" selects no node`)
	t, ok := translate(ctx, p, keysIsGoal)
	foreign, isForeignWord := errors.AsType[foreignWord](err)
	switch {
	case keysIsGoal && ok:
		return nextStep{err, "to upload only the secrets, as colmena's apply keys does, run:\n  " + t.line()}
	case keysIsGoal:
		return nextStep{err, "to upload only the secrets, as colmena's apply keys does, run:\n  deploy-ssh secrets …"}
	case ok && needsNodes && t.hasAny("local"):
		return nextStep{err, "nixos-rebuild would update this machine; for that, run:\n  " + t.line()}
	case ok && errors.Is(err, errNeedsVerb):
		return t.offer(errors.New("the command is missing"))
	case ok && !cmd.HasParent() && missingOutput(cmd, err) != "":
		return t.offer(fmt.Errorf("the flake has no output %q, and a node needs a command", missingOutput(cmd, err)))
	case ok && errors.Is(err, errAskValue): // what follows --ask-password is another tool's flag
		return t.offer(errors.New("the command has flags of another tool"))
	case ok && isForeignWord:
		return t.offer(foreign.cause)
	case ok && (t.fixesRef || t.isForeign && Parse(p.Args) != nil):
		if unknown, isUnknown := errors.AsType[*pflag.NotExistError](err); isUnknown {
			return t.offer(unknown)
		}
		return t.hint(err)
	case len(t.refused) > 0 && errors.As(err, new(*pflag.NotExistError)): // the first unknown flag may be one that we can translate
		var all []error
		for _, row := range t.refused {
			all = append(all, foreignWord{fmt.Errorf("unknown flag: --%s, as in %s", row.Theirs, row.Names()), row})
		}
		return usageError{errors.Join(all...)}
	case isForeignWord && isCommand(foreign.row):
		foreign.row.Ours += " …"
		return usageError{foreign}
	}
	return err
}

// missingOutput is the word after # if the command has failed because that is no output, and it may be a node, as in deploy-rs.
func missingOutput(cmd *cobra.Command, err error) string {
	ref := argumentsOf(cmd, cmd.Flags().Args()).ref
	if flake.LacksOutput(err, ref) {
		return nodeOf(ref)
	}
	return ""
}

// translation is a command line on its way from another tool's words to ours.
type translation struct {
	tool peers.Tool
	// ours are the flags of the verb that was typed.
	ours *pflag.FlagSet
	// isForeign says that the line has something that only another tool accepts, and isDeployRS that it has a flag of deploy-rs.
	isForeign, isDeployRS bool
	// fixesRef says that the line names its flake in a way that only fails once Nix or ssh gets it.
	fixesRef bool
	// theirs has the values of the flags that are translated by a rule, and refused are those that can't be translated.
	theirs    map[string][]string
	refused   []peers.Row
	needsSudo bool

	// before is the shell's text in front of the command. verb may include flags, as in apply --goal test.
	before, verb []string
	// flags are ours, each with its value, and nix are those for Nix.
	flags                 [][]string
	words, nix, afterDash []string
	// dropped says what was left out, and why.
	dropped []string
}

// mayBeSecret matches the arguments whose values may be secret.
var mayBeSecret = regexp.MustCompile(`access-tokens|impure-env|^--(arg|argstr|expr|via-cache-push)(=|$)`)

// translate returns the process's command line in our words. It fails if that would be invalid, or would repeat a value that
// may be secret. keysIsGoal says that the word keys is colmena's goal.
func translate(ctx context.Context, p Process, keysIsGoal bool) (t *translation, ok bool) {
	t, err := parseForeign(p)
	if err != nil || len(t.refused) > 0 || !t.chooseNodes(p) {
		return t, false
	}
	t.reconcile()
	if !t.chooseVerb(keysIsGoal) || !t.chooseSource(p) || !t.chooseUpdates() {
		return t, false
	}
	t.dropUnused()
	if !t.chooseLogin(ctx, p) || Parse(t.args()) != nil {
		return t, false
	}
	isSecret := slices.ContainsFunc(t.args(), mayBeSecret.MatchString) || redact.Redactor{}.Text(t.line()) != t.line()
	return t, !isSecret
}

func (t *translation) args() []string {
	args := slices.Concat(t.verb, t.words, slices.Concat(t.flags...))
	if len(t.afterDash) > 0 {
		args = slices.Concat(args, []string{"--"}, t.afterDash)
	}
	return args
}

// line is the whole command for a shell.
func (t *translation) line() string {
	return strings.Join(slices.Concat(t.before, []string{"deploy-ssh", shell.Line(t.args()...)}), " ")
}

// offer returns an error with a short cause and the translated command.
func (t *translation) offer(cause error) error {
	if len(t.dropped) > 0 {
		return t.hint(usageError{cause})
	}
	return usageError{fmt.Errorf("%w; write:\n  %s", cause, t.line())}
}

// hint adds what was dropped to an error, and ends it with the translated command.
func (t *translation) hint(err error) error {
	for _, text := range t.dropped {
		err = fmt.Errorf("%w\n%s", err, text)
	}
	return nextStep{err, "write:\n  " + t.line()}
}

// typedVerb is the first word of the line that is no flag.
func (t *translation) typedVerb() string { return slices.Concat(t.verb, t.words, []string{""})[0] }

// chooseNodes translates what names the flake, the nodes and their address, and reports whether one run can do that.
func (t *translation) chooseNodes(p Process) bool {
	if ref := t.valueOf("flake"); strings.HasSuffix(ref, "#") {
		t.fixesRef = true
		t.remove("flake")
		t.add("--flake", strings.TrimSuffix(ref, "#"))
	}
	for i, word := range t.words {
		t.words[i] = strings.TrimSuffix(word, "#")
		t.fixesRef = t.fixesRef || t.words[i] != word
	}
	switch name := t.their("hostname"); {
	case name == "":
	case t.tool == peers.DeployRS:
		t.isDeployRS = true
		t.add("--target-host", name)
	default:
		t.add("--on", name)
	}
	if ref := cmp.Or(p.getenv("NH_OS_FLAKE"), p.getenv("NH_FLAKE")); t.tool == peers.Nh && ref != "" && !slices.ContainsFunc(t.words, isRef) {
		t.words = append(t.words, ref)
	}
	if program := t.their("elevation-strategy", "elevation-program"); program != "" && program != "auto" {
		t.add("--elevate", strings.Replace(filepath.Base(program), "passwordless", nodemap.Sudo, 1))
	}
	hasNodeInRef := len(t.words) == 1 && nodeOf(t.words[0]) != ""
	needsJoining := t.their("targets") != "" || t.hasAny("groups") && hasNodeInRef
	return !needsJoining || t.joinTargets()
}

// joinTargets makes one flake and one selection of deploy-rs's list of FLAKE#NODE, and reports whether they have the same flake.
func (t *translation) joinTargets() bool {
	var flakes, nodes []string
	for _, word := range t.words {
		ref, node := flake.NodeInRef(word)
		if nodemap.IsFlake(word) {
			ref = word
		}
		flakes, nodes = append(flakes, ref), append(nodes, node)
	}
	if flakes = slices.Compact(flakes); len(flakes) != 1 || flakes[0] == "" {
		return false
	}
	t.words = flakes
	if slices.Contains(nodes, "") { // a bare flake means all of its nodes
		return true
	}
	if groups := t.valueOf("groups"); groups != "" { // they narrow the targets
		var narrowed []string
		for _, node := range nodes {
			narrowed = append(narrowed, node+"&@"+strings.ReplaceAll(groups, ",", ","+node+"&@"))
		}
		nodes = narrowed
		t.remove("groups")
	}
	t.add("--on", strings.Join(nodes, ","))
	return true
}

func nodeOf(ref string) string {
	_, node := flake.NodeInRef(ref)
	return node
}

// meansThisMachine reports whether nixos-rebuild or nh would update the machine that it runs on, and we wouldn't by ourselves.
// A line that names another node keeps the meaning that it has for us, unless only nh accepts it.
func (t *translation) meansThisMachine() bool {
	if t.hasAny("target-host", "local") {
		return false
	}
	if t.tool == peers.Nh {
		return true
	}
	_, inFlake, hasAttribute := strings.Cut(t.valueOf("flake"), "#")
	hasNode := slices.ContainsFunc(t.words, func(word string) bool { return !nodemap.IsFlake(word) })
	namesOthers := hasNode || hasAttribute && inFlake != local.This().Name()
	return !namesOthers && !t.hasAny("on", "groups", "all", "exclude", "retry-failed", "plan")
}

// chooseUpdates puts nix flake update in front of the command where nh or nixos-rebuild would run it. It reports whether
// the line needs no channels updated.
func (t *translation) chooseUpdates() bool {
	if inputs := t.theirs["update-input"]; t.their("update") != "" || inputs != nil {
		update := slices.Concat([]string{"nix", "flake", "update"}, inputs)
		ref := slices.Concat(slices.DeleteFunc(append(slices.Clone(t.words), t.valueOf("flake")), func(word string) bool { return !isRef(word) }), []string{"."})[0]
		if ref, _, _ = strings.Cut(ref, "#"); ref != nodemap.DefaultFlake {
			update = append(update, "--flake", ref)
		}
		t.before = append(t.before, shell.Line(update...), "&&")
	}
	if t.their("upgrade", "upgrade-all") == "" {
		return true
	}
	t.drop("--upgrade", "it updates channels; for a flake, run nix flake update first")
	return !noFlake(t.afterDash)
}

// dropUnused leaves out the flags of a deploy that its dry run doesn't have. Those that select nodes stay, and so prevent a suggestion.
func (t *translation) dropUnused() {
	if t.their("dry", "dry-run") == "" || t.verb[0] != "plan" {
		return
	}
	plan, _, _ := Root().Find(t.verb) // plan is one of our verbs
	t.flags = slices.DeleteFunc(t.flags, func(words []string) bool {
		name := flagName(words)
		isUnused := plan.Flags().Lookup(name) == nil && !slices.Contains(append(flagsIn("Selection"), "plan"), name)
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
func (t *translation) chooseVerb(keysIsGoal bool) bool {
	if t.takeWord("os") {
		t.isForeign = true
	}
	typed := t.typedVerb()
	rollback, dryRun := t.their("rollback") != "", t.their("dry", "dry-run") != ""
	isOurs := slices.Contains([]string{"switch", "boot", "build", "apply", "rollback"}, typed)
	onlyRefs := !slices.ContainsFunc(t.words, func(word string) bool { return !isRef(word) })
	row, isTheirs := peers.Find(peers.Verb, typed)
	switch {
	case keysIsGoal:
		t.verb = []string{"secrets"}
		i := slices.Index(t.words, "keys")
		if i < 0 {
			return false
		}
		t.words = slices.Delete(t.words, i, i+1)
	case t.verb != nil:
	case isOurs: // after os
		t.verb, t.words = []string{typed}, t.words[1:]
	case onlyRefs && t.tool == peers.DeployRS && (t.isDeployRS || len(t.words) > 0):
		t.verb = []string{"apply"}
		t.isForeign = t.isForeign || t.isDeployRS && len(t.words) == 0
	case !isTheirs || !isCommand(row):
		return false // without a verb, nothing says that the user wants to deploy
	default:
		t.verb, t.words = strings.Fields(row.Ours)[1:], t.words[1:]
	}
	switch {
	case typed != "machines":
	case t.takeWord("update"):
		t.verb[0] = "apply"
	case !t.takeWord("list"):
		return false
	}
	if (slices.Contains(rebuildVerbs[:4], typed) || t.tool == peers.Nh && typed == "rollback") && t.meansThisMachine() {
		t.add("--local")
	}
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

// chooseSource translates the flags that say where the configuration is, and reports whether they fit the other arguments.
func (t *translation) chooseSource(p Process) bool {
	file, attribute := t.nixFile(p), t.their("attr")
	if file != "" && (t.hasAny("flake") || noFlake(t.afterDash) || slices.ContainsFunc(t.words, isRefAmongUnits)) {
		return false
	}
	var nix []string
	switch {
	case file == "":
	case attribute != "":
		t.words, nix = slices.Insert(t.words, 0, attribute), []string{"--file", file}
	case nodemap.IsHive(file):
		t.words = slices.Insert(t.words, 0, file)
	case filepath.Base(file) == "flake.nix":
		t.words = slices.Insert(t.words, 0, flakeFolder(file))
	case looksLikeHive(p, file):
		if !isRef(file) {
			file = "./" + file
		}
		t.words = slices.Insert(t.words, 0, file)
	case len(t.words) > 0: // the first one would be read as the attribute
		t.words, nix = slices.Insert(t.words, 0, nodemap.Attribute), []string{"--file", file}
	default:
		nix = []string{"--file", file}
	}
	for _, path := range t.theirs["include"] {
		nix = append(nix, "-I", path)
	}
	nix = append(nix, t.nix...)
	if t.verb[0] != "exec" && t.verb[0] != "ssh" {
		t.afterDash = append(nix, t.afterDash...)
		return true
	}
	for _, arg := range nix {
		t.add("--nix-arg=" + arg)
	}
	return true
}

// hiveWords are attributes that most hives have.
var hiveWords = regexp.MustCompile(`\b(meta|deployment)\s*[.=]`)

// looksLikeHive guesses whether a file is for colmena. Only that tool has --config, but it shares -f with nixos-rebuild.
func looksLikeHive(p Process, file string) bool {
	if slices.Contains(p.Args, "--config") || slices.Contains(p.Args, "--config="+file) {
		return true
	}
	if filepath.Ext(file) != ".nix" {
		return false
	}
	text, _ := os.ReadFile(p.path(file))
	return hiveWords.Match(text)
}

// flakeFolder is the reference for the path of a flake.nix.
func flakeFolder(file string) string {
	dir := filepath.Dir(file)
	if dir == "." || filepath.IsAbs(dir) {
		return dir
	}
	return "./" + dir
}

// nixFile is the file that nixos-rebuild would evaluate for these flags; empty if they name none.
func (t *translation) nixFile(p Process) string {
	file := t.their("file", "path", "config")
	if file == "" && t.their("attr") == "" {
		if slices.ContainsFunc(t.theirs["include"], func(path string) bool { return strings.HasPrefix(path, "nixos-config=") }) {
			return "<nixpkgs/nixos>"
		}
		return ""
	}
	inFolder := filepath.Join(file, "system.nix")
	if _, err := os.Stat(p.path(inFolder)); err == nil {
		return inFolder
	}
	return cmp.Or(file, "default.nix")
}
