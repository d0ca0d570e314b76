package host

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

// fact is one thing that a probe finds out. The host prints it as a line "NAME VALUE".
type fact struct {
	name  string
	parse parser
	// show says what people should know about it, if anything; may be nil.
	show func(Host) string
}

// table has every fact. To add one, print its line in a script, and add its field to [Host]
// and its row here.
var table = []fact{
	{"state-version", once(parseStateVersion), nil},
	{"hostname", text(func(h *Host) *string { return &h.HostName }), nil},
	{"system-hostname", text(func(h *Host) *string { return &h.SystemHostName }), nil},
	{"uid", number(func(h *Host) *int { return &h.UID }), nil},
	{"account", text(func(h *Host) *string { return &h.Account }), nil},
	{"machine", text(func(h *Host) *string { return &h.Machine }), nil},
	{"boot-id", text(func(h *Host) *string { return &h.BootID }), nil},
	{"machine-id", text(func(h *Host) *string { return &h.MachineID }), nil},
	{"host-key", list(func(h *Host) *[]string { return &h.HostKeys }), nil},
	{"container", text(func(h *Host) *string { return &h.Container }), nil},
	{"nixos", yes(func(h *Host) *bool { return &h.NixOS }), nil},
	{"nixos-installer", yes(func(h *Host) *bool { return &h.RunsInstaller }), Host.InstallerNote},
	{"darwin", yes(func(h *Host) *bool { return &h.Darwin }), nil},
	{"no-system", yes(func(h *Host) *bool { return &h.NoSystem }), nil},
	{"profile-name", many(parseProfileName), nil},
	{"of-profile", many(parseOfProfile), nil},
	{"systemd", yes(func(h *Host) *bool { return &h.Systemd }), nil},
	{"tool-nix-store", tool("nix-store"), nil},
	{"tool-nix-daemon", tool("nix-daemon"), nil},
	{"tool-nix-env", tool("nix-env"), nil},
	{"tool-systemd-run", tool("systemd-run"), nil},
	{"tool-flock", tool("flock"), nil},

	{"running", path(func(h *Host) *string { return &h.Running }), nil},
	{"booted", path(func(h *Host) *string { return &h.Booted }), nil},
	{"profile", path(func(h *Host) *string { return &h.Profile }), nil},
	{"wrapped", yes(func(h *Host) *bool { return &h.Wrapped }), nil},
	{"generation", once(func(h *Host, value string) error {
		h.Generation, _ = strconv.Atoi(value) // a profile that isn't a generation's link has no number
		return nil
	}), nil},
	{"label", text(func(h *Host) *string { return &h.Label }), nil},
	{"valid", yes(func(h *Host) *bool { return &h.Valid }), nil},
	{"interface", text(func(h *Host) *string { return &h.Interface }), nil},
	{"inhibitors", text(func(h *Host) *string { return &h.Inhibitors }), nil},
	{"past", many(parseGeneration), nil},
	{"past-kernel", detail(func(d *GenerationDetails, value string) { d.Kernel = value }), nil},
	{"past-revision", detail(func(d *GenerationDetails, value string) { d.Revision = value }), nil},
	{"past-stamp", detail(func(d *GenerationDetails, value string) { d.Deployed = parseStamp(value) }), nil},
	{"past-gone", detail(func(d *GenerationDetails, _ string) { d.Gone = true }), nil},
	{"past-foreign", detail(func(d *GenerationDetails, _ string) { d.Foreign = true }), nil},
	{"specialisation", many(parseSpecialisation), func(h Host) string {
		if h.Specialisation == "" {
			return ""
		}
		return fmt.Sprintf("runs the specialisation %q", h.Specialisation)
	}},
	{"change", many(parseSystemChange), nil},
	{"other-profile", many(parseOtherProfile), nil},
	{"timer-left", number(func(h *Host) *int { return &h.TimerLeft }), nil},
	{"link-times", once(parseLinkTimes), nil},
	{"chosen", path(func(h *Host) *string { return &h.Chosen }), nil},

	{"failed", list(func(h *Host) *[]string { return &h.FailedUnits }), func(h Host) string {
		return named("failed units: ", h.FailedUnits)
	}},
	{"restarting", list(func(h *Host) *[]string { return &h.Restarting }), Host.Restarts},
	{"retried", ofUnit(func(u *unitLines, properties string) { u.facts.Recovered = worksAgain(u.parse(properties)) }), nil},
	{"user-failed", list(func(h *Host) *[]string { return &h.FailedOfUsers }), nil},
	{"guest-before", many(func(h *Host, line string) error { h.Guests.Before = h.Guests.Before.With(line); return nil }), nil},
	{"guest", many(func(h *Host, line string) error { h.Guests.Now = h.Guests.Now.With(line); return nil }), nil},
	{"lost-guests", once(func(h *Host, line string) error { h.Guests.Record = guests.ParseRecord(line); return nil }), nil},
	{"guest-note", many(func(h *Host, line string) error { h.Guests.Notes = h.Guests.Notes.With(line); return nil }), nil},
	{"move", many(func(h *Host, line string) error { h.Moves = h.Moves.With(line); return nil }), nil},
	{"inside", ofUnit(parseInside), nil},
	{"worker", unitIs(func(u *Unit) *bool { return &u.Worker }), nil},
	{"transient", unitIs(func(u *Unit) *bool { return &u.Transient }), nil},
	{"failure", readings(func(u *unitLines) *[]systemd.Unit { return &u.failure.readings }), nil},
	{"noted", readings(func(u *unitLines) *[]systemd.Unit { return &u.failure.noted }), nil},
	{"trigger", readings(func(u *unitLines) *[]systemd.Unit { return &u.asTrigger }), nil},
	{"has-file", ofUnit(func(u *unitLines, _ string) { u.failure.hasFile = true }), nil},
	{"changed-secret", ofUnit(func(u *unitLines, _ string) { u.failure.hasChangedSecret = true }), nil},
	{"same-files", unitList(func(u *unitLines) *[]string { return &u.failure.sameFilesIn }), nil},
	{"same-network", unitList(func(u *unitLines) *[]string { return &u.failure.network.sameSettingsIn }), nil},
	{"uplink-had", unitList(func(u *unitLines) *[]string { return &u.failure.network.had }), nil},
	{"link-has", unitList(func(u *unitLines) *[]string { return &u.failure.network.has }), nil},
	{"events", ofUnit(parseEvents), nil},
	{"last-start", ofUnit(func(u *unitLines, properties string) { u.start.shown = u.parse(properties) }), nil},
	{"start-times", ofUnit(parseStartTimes), nil},
	{"new-run", ofUnit(func(u *unitLines, properties string) { u.facts.Restarted = wasRestartedBySwitch(u.parse(properties)) }), nil},
	{"up-again", ofUnit(func(u *unitLines, run string) { u.facts.Retry = Retry{Invocation: run, Up: true} }), nil},
	{"restart-due", ofUnit(func(u *unitLines, run string) { u.facts.Retry = Retry{Invocation: run} }), nil},
	{"units-error", text(func(h *Host) *string { return &h.UnitsUnread }), func(h Host) string {
		return prefixed("failed units: unknown; the host could not list them: ", h.UnitsUnread)
	}},
	{"states-error", text(func(h *Host) *string { return &h.UnitsUnread }), nil},
	{"unit", ofUnit(func(u *unitLines, properties string) { u.properties += " " + properties }), nil},
	{"unit-before", ofUnit(func(u *unitLines, properties string) {
		u.facts.Before = new(Unit{Name: u.facts.Name}.described(u.parse(properties)))
	}), nil},
	{"inactive", ofUnit(func(u *unitLines, properties string) { u.stop.inactive = u.parse(properties) }), nil},
	{"target", ofUnit(func(u *unitLines, properties string) { u.stop.target = u.parse(properties) }), nil},
	{"told-to-stop", ofUnit(func(u *unitLines, _ string) { u.stop.toldToStop = true }), nil},
	{"unit-file", ofUnit(func(u *unitLines, properties string) { u.stop.file = u.parse(properties) }), nil},
	{"units-compared", yes(func(h *Host) *bool { return &h.Compared }), nil},
	{"across-boot", yes(func(h *Host) *bool { return &h.AcrossBoot }), nil},
	{"boot-snippet", list(func(h *Host) *[]string { return &h.BootLog.Snippets }), nil},
	{"boot-unlogged", yes(func(h *Host) *bool { return &h.BootLog.Missing }), nil},
	{"sshd-broken", text(func(h *Host) *string { return &h.SSHD.Broken }), nil},
	{"sshd-restored", list(func(h *Host) *[]string { return &h.SSHD.Restored }), nil},
	{"sshd-fault", text(func(h *Host) *string { return &h.SSHD.Fault }), nil},
	{"undecrypted", list(func(h *Host) *[]string { return &h.SecretFacts.Undecrypted }), nil},
	{"age-error", text(func(h *Host) *string { return &h.SecretFacts.AgeError }), nil},
	{"carrier", list(func(h *Host) *[]string { return &h.SecretFacts.Carriers }), nil},
	{"input", inputFact(5, (*InputFacts).parseHistory), nil},
	{"secret-history", inputFact(3, (*InputFacts).parseSecret), nil},
	{"secret-user", inputFact(2, (*InputFacts).parseUser), nil},
	{"service-run", inputFact(3, (*InputFacts).parseRun), nil},
	{"service", inputFact(1, (*InputFacts).parseService), nil},
	{"was-stale", inputFact(1, (*InputFacts).parseWasStale), nil},
	{"stale-unread", many(func(h *Host, _ string) error { h.StaleUnread = true; return nil }), nil},
	{"closed-port", many(parseClosedPort), nil},
	{"reloaded", list(func(h *Host) *[]string { return &h.Reloaded }), nil},
	{"journal-news", yes(func(h *Host) *bool { return &h.JournalHasNews }), nil},
	{"deaf", unitIs(func(u *Unit) *bool { return &u.Deaf }), nil},

	{"list", list(func(h *Host) *[]string { return &h.Lists }), nil},
	{"lock-holder", text(func(h *Host) *string { return &h.LockHolder }), func(h Host) string {
		return prefixed("the lock of switch-to-configuration is held by ", h.LockHolder)
	}},
	{"hold", once(parseHold), Host.Held},
	{"freeze", many(parseFreeze), nil},
	{"run", many(parseRun), nil},
	{"guard", many(parseGuard), nil},
	{"faulty-activation", list(func(h *Host) *[]string { return &h.FaultyActivations }), nil},
	{"switch-job", list(func(h *Host) *[]string { return &h.SwitchJobs }), Host.SwitchJobsNote},
	{"rescue", many(parseRescue), func(h Host) string { return h.RescueNote().Whole() }},
	{"origin", many(parseOrigin), nil},
	{"open-step", many(parseOpenStep), func(h Host) string {
		var steps []string
		for _, s := range h.UnfinishedSteps() {
			steps = append(steps, fmt.Sprintf("%s (%s, begun by %s)", s.Name, cmp.Or(s.Part, "?"), cmp.Or(s.Run, "?")))
		}
		return named("unfinished steps: ", steps)
	}},
	{"failed-before-steps", list(func(h *Host) *[]string { return &h.FailedBeforeSteps }), nil},
	{"secret", many(parseSecret), nil},
	{"secrets-open", yes(func(h *Host) *bool { return &h.SecretsOpen }), nil},
	{"secrets-unproven", yes(func(h *Host) *bool { return &h.SecretsUnproven }), nil},
	{"needs-secret", list(func(h *Host) *[]string { return &h.Needs.All }), nil},
	{"lacks-secret", list(func(h *Host) *[]string { return &h.Needs.Missing }), nil},
	{"chosen-needs-secret", list(func(h *Host) *[]string { return &h.ChosenNeeds.All }), nil},
	{"chosen-lacks-secret", list(func(h *Host) *[]string { return &h.ChosenNeeds.Missing }), nil},
	{"old-secrets", path(func(h *Host) *string { return &h.OldSecrets }), nil},
	{"old-secrets-time", number(func(h *Host) *int { return &h.SecretFacts.OldSince }), nil},
	{"old-secret", list(func(h *Host) *[]string { return &h.SecretFacts.Old }), nil},
	{"has-secret", list(func(h *Host) *[]string { return &h.SecretFacts.Present }), nil},
	{"outdated-claim", list(func(h *Host) *[]string { return &h.SecretFacts.OutdatedClaims }), nil},
	{"missing-secret", list(func(h *Host) *[]string { return &h.SecretFacts.Missing }), nil},
	{"unfinished-refill", yes(func(h *Host) *bool { return &h.SecretFacts.UnfinishedRefill }), nil},
	{"unit-state", many(parseUnitState), nil},
	{"watched-secrets", many(parseWatchedSecrets), nil},
	{"secrets-origin", once(parseSecretsOrigin), nil},
	{"secret-unit", list(func(h *Host) *[]string { return &h.SecretUnits }), nil},
	{"baseline", once(func(h *Host, value string) error {
		before, systems, _ := strings.Cut(value, " ")
		h.unproven().Before, h.Unproven.Systems = before, strings.Fields(systems)
		return nil
	}), nil},
	{"baseline-failed", list(func(h *Host) *[]string { return &h.unproven().FailedBefore }), nil},

	{"loader", text(func(h *Host) *string { return &h.Loader }), nil},
	{"boot-entry", once(func(h *Host, value string) error {
		if plain.MatchString(value) { // people write entries, too, and what fits no system is not as wanted
			h.BootEntry = value
		}
		return nil
	}), nil},
	{"boot-unmounted", text(func(h *Host) *string { return &h.UnmountedBoot }), nil},
	{"boot-once", yes(func(h *Host) *bool { return &h.BootsOnce }), nil},
	{"boot-variable", text(func(h *Host) *string { return &h.BootVariable }), nil},
	{"boot-spent", text(func(h *Host) *string { return &h.SpentEntry }), nil},
	{"unmade-entry", path(func(h *Host) *string { return &h.UnmadeEntry }), nil},
	{bootmenu.Fact, many(func(h *Host, value string) error { h.BootLayout.Read(value); return nil }), nil},
	{"trial", many(parseTrial), nil},
	{"trial-left", yes(func(h *Host) *bool { return &h.Trial.Left }), func(h Host) string {
		if !h.Trial.Left {
			return ""
		}
		return "a trial boot is under way or was cut off; the next deploy cleans up after it"
	}},
	{"chosen-interface", text(func(h *Host) *string { return &h.ChosenInterface }), nil},
	{"chosen-inhibitors", text(func(h *Host) *string { return &h.ChosenInhibitors }), nil},
	{"booted-kernel", text(func(h *Host) *string { return &h.BootedParts.Kernel }), nil},
	{"booted-initrd", text(func(h *Host) *string { return &h.BootedParts.Initrd }), nil},
	{"booted-kernel-modules", text(func(h *Host) *string { return &h.BootedParts.Modules }), nil},
	{"booted-kernel-params", text(func(h *Host) *string { return &h.BootedParts.Params }), nil},
	{"needs-reboot", list(func(h *Host) *[]string { return &h.NeedsReboot }), nil},
	{"reboot-pending", list(func(h *Host) *[]string { return &h.RebootPending }), func(h Host) string {
		return named("reboot advised for the new ", h.RebootPending)
	}},
}

// Remarks are what people should know about the host, whatever system is wanted there.
func (h Host) Remarks() []string {
	var all []string
	for _, f := range table {
		if f.show != nil {
			if text := f.show(h); text != "" {
				all = append(all, text)
			}
		}
	}
	return all
}

// end is the line that ends an answer.
const end = "observed"

// ends are lines that complete a part of an answer.
var ends = []string{end, "units-read", "history"}

// New returns a host about which nothing is known.
func New() Host {
	return Host{
		State: State{FailedUnits: []string{}, Lists: []string{}}, RebootPending: []string{}, Generations: []Generation{},
		UID: -1, Tools: map[string]string{},
	}
}

// Parse reads the answer to a probe. It refuses an answer that was cut short, since missing lines
// would mean "absent". It also refuses lines that the table doesn't know and lines that occur twice:
// somebody else may have printed them.
func Parse(answer []byte) (Host, error) {
	h, seen, units := New(), map[string]int{}, map[string]*unitLines{}
	lines := bufio.NewScanner(bytes.NewReader(answer))
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		if err := h.parse(lines.Text(), seen, units); err != nil {
			return Host{}, fmt.Errorf("reading the host's answer: %w", err)
		}
	}
	if err := lines.Err(); err != nil {
		return Host{}, fmt.Errorf("reading the host's answer: %w", err)
	}
	if seen[end] == 0 {
		return Host{}, fmt.Errorf("reading the host's answer: it ends early, after %d bytes", len(answer))
	}
	if h.Container != "" { // it runs on the kernel of another system
		h.NeedsReboot, h.RebootPending = nil, []string{}
	}
	h.nameRunning()
	h.judgeInputs()
	slices.SortStableFunc(h.Generations, func(a, b Generation) int { return cmp.Compare(a.Number, b.Number) })
	slices.Sort(h.FailedUnits)
	h.FailedUnits = slices.Compact(h.FailedUnits)
	slices.Sort(h.Restarting)
	failed := func(unit string) bool {
		_, found := slices.BinarySearch(h.FailedUnits, unit)
		return found
	}
	h.Restarting = slices.DeleteFunc(h.Restarting, failed)
	h.Units = parseUnits(units, failed)
	return h, nil
}

// Restarts names the services that may be in a crash loop; empty if there are none.
func (s State) Restarts() string {
	return named("restarted by systemd in the last 5 minutes: ", s.Restarting)
}

// mostLines bounds the lines of one fact, because decisions compare such lists with each other.
const mostLines = 20_000

// parse reads one line; seen counts earlier ones by name.
func (h *Host) parse(line string, seen map[string]int, units map[string]*unitLines) error {
	name, value, ok := strings.Cut(line, " ")
	if !ok {
		return fmt.Errorf("line %q has no value", line)
	}
	i := slices.IndexFunc(table, func(f fact) bool { return f.name == name })
	if i < 0 && !slices.Contains(ends, name) {
		return fmt.Errorf("unexpected line %q", line)
	}
	if seen[name] > 0 && (i < 0 || !table[i].parse.many) {
		return fmt.Errorf("%q is said twice", name)
	}
	if seen[name]++; seen[name] > mostLines {
		return fmt.Errorf("%q is said more than %d times", name, mostLines)
	}
	if i < 0 {
		return nil
	}
	if read := table[i].parse.ofUnit; read != nil {
		unit, rest, _ := strings.Cut(value, " ")
		if units[unit] == nil {
			units[unit] = &unitLines{facts: Unit{Name: unit}}
		}
		read(units[unit], rest)
		return nil
	}
	if err := table[i].parse.read(h, value); err != nil {
		return fmt.Errorf("%s %q %w", name, value, err)
	}
	return nil
}

// parser keeps a fact's value in a host.
type parser struct {
	// many is whether an answer can have several lines of the fact.
	many bool
	read func(h *Host, value string) error
	// ofUnit takes the place of read for a line "NAME UNIT REST".
	ofUnit func(u *unitLines, rest string)
}

func once(read func(*Host, string) error) parser { return parser{read: read} }
func many(read func(*Host, string) error) parser { return parser{many: true, read: read} }

func ofUnit(read func(*unitLines, string)) parser { return parser{many: true, ofUnit: read} }

func unitIs(field func(*Unit) *bool) parser {
	return ofUnit(func(u *unitLines, _ string) { *field(&u.facts) = true })
}

func unitList(field func(*unitLines) *[]string) parser {
	return ofUnit(func(u *unitLines, value string) { *field(u) = append(*field(u), value) })
}

// readings is for a fact with a unit's properties, which the host may have asked for more than once.
func readings(field func(*unitLines) *[]systemd.Unit) parser {
	return ofUnit(func(u *unitLines, properties string) { *field(u) = append(*field(u), u.parse(properties)) })
}

func text(field func(*Host) *string) parser {
	return once(func(h *Host, value string) error { *field(h) = value; return nil })
}

func yes(field func(*Host) *bool) parser {
	return once(func(h *Host, _ string) error { *field(h) = true; return nil })
}

func tool(name string) parser {
	return once(func(h *Host, value string) error { h.Tools[name] = value; return nil })
}

func list(field func(*Host) *[]string) parser {
	return many(func(h *Host, value string) error { *field(h) = append(*field(h), value); return nil })
}

func number(field func(*Host) *int) parser {
	return once(func(h *Host, value string) (err error) {
		if *field(h), err = strconv.Atoi(value); err != nil {
			return errors.New("is not a number")
		}
		return nil
	})
}

// plain is a path without characters that a shell or a reader could misunderstand. These paths go
// into scripts, and into our own sentences, which a host must not be able to continue.
var plain = regexp.MustCompile(`^/[A-Za-z0-9+._?=/-]*$`)

func path(field func(*Host) *string) parser {
	return once(func(h *Host, value string) error {
		if !plain.MatchString(value) || strings.Contains(value+"/", "/../") {
			return errors.New("is not a path")
		}
		*field(h) = value
		return nil
	})
}

// unproven is h.Unproven, made if it is nil.
func (h *Host) unproven() *Activation {
	if h.Unproven == nil {
		h.Unproven = &Activation{}
	}
	return h.Unproven
}

// parseRun reads "ID NAME STATE EXIT-STATUS TOPLEVEL".
func parseRun(h *Host, value string) error {
	part := strings.SplitN(value, " ", 5)
	if len(part) != 5 || part[4] != "" && !plain.MatchString(part[4]) {
		return errors.New("is not a run")
	}
	h.Runs = append(h.Runs, Run{ID: part[0], Name: part[1], State: part[2], ExitStatus: strings.Trim(part[3], "-"), System: part[4]})
	return nil
}

// parseOpenStep reads "RUN PART SYSTEM NAME". A line that a crash has torn stands for a step that is open, too.
func parseOpenStep(h *Host, value string) error {
	step := OpenStep{Name: value}
	if part := strings.SplitN(value, " ", 4); len(part) == 4 && (part[2] == "" || plain.MatchString(part[2])) {
		step = OpenStep{Run: part[0], Part: part[1], System: part[2], Name: part[3]}
	}
	h.OpenSteps = append(h.OpenSteps, step)
	return nil
}

// parseSecret reads "STATE NAME". What else is in the folder can have any name.
func parseSecret(h *Host, value string) error {
	state, name, _ := strings.Cut(value, " ")
	switch s := SecretState(state); s {
	case SecretSame, SecretChanged, SecretMissing, SecretLate, SecretUnproven, SecretExtra:
		h.Secrets = append(h.Secrets, Secret{Name: name, State: s})
		return nil
	}
	return errors.New("is not the state of a secret")
}

// parseGeneration reads "NUMBER SECONDS TOPLEVEL LABEL".
func parseGeneration(h *Host, value string) error {
	part := strings.SplitN(value, " ", 4)
	if len(part) != 4 {
		return errors.New("is not a generation")
	}
	n, err := strconv.Atoi(part[0])
	seconds, err2 := strconv.ParseInt(part[1], 10, 64)
	if err != nil || err2 != nil || n < 0 {
		return errors.New("is not a generation")
	}
	seconds = min(max(seconds, 0), 1<<36) // JSON has no year beyond 9999, and a wrong date must not cost the record
	h.Generations = append(h.Generations, Generation{Number: n, Time: time.Unix(seconds, 0).UTC(), System: part[2], Label: part[3]})
	return nil
}

func named(text string, names []string) string { return prefixed(text, strings.Join(names, ", ")) }

func prefixed(text, rest string) string {
	if rest == "" {
		return ""
	}
	return text + rest
}
