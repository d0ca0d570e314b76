package host

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

// This file decides which services are stale. The host prints the inputs that have had more than one value since their service
// started, and describes those services; see probe/stale.sh. It gives each value a number, so that no digest leaves it.

// InputFacts are those lines. [Parse] turns them into [Host.Stale] and the sharers of secrets, and drops them.
type InputFacts struct {
	Services  Services
	histories map[Watched]*inputHistory
	runs      map[string]serviceRun
	// rotated has the secrets that differ from their values before the last switch.
	rotated map[string]bool
	// reloadUnits has the text of sops-nix's list for each secret, and users the services that name a secret.
	reloadUnits map[string]string
	users       []Watched
	// wasStale are the services that release 0.14.0 has noted as stale before its last switch.
	wasStale []string
}

// serviceRun is the present start of a service.
type serviceRun struct {
	invocation string
	began      time.Time
}

// inputHistory has the values of an input during the present start of its service, the oldest first.
type inputHistory struct {
	noted   []notedValue
	present string
}

// missingValue stands for a file that doesn't exist.
const missingValue = "missing"

type notedValue struct {
	value string
	// lastSeen is in milliseconds of systemd's clock. isAfterSwitch says that it was noted after a switch, and not before one.
	lastSeen      int64
	isAfterSwitch bool
	// replaced is when the next value of a secret became readable, if the host has seen that.
	replaced time.Time
}

// inputFact returns the parser of a line with at least so many words. The last one has the rest of the line.
func inputFact(words int, read func(f *InputFacts, word []string) error) parser {
	return many(func(h *Host, value string) error {
		word := strings.SplitN(value, " ", words)
		if len(word) < words {
			return errors.New("has too few words")
		}
		if h.SecretFacts.Inputs == nil {
			h.SecretFacts.Inputs = &InputFacts{
				Services: Services{}, histories: map[Watched]*inputHistory{}, runs: map[string]serviceRun{},
				rotated: map[string]bool{}, reloadUnits: map[string]string{},
			}
		}
		return read(h.SecretFacts.Inputs, word)
	})
}

// parseHistory reads "UNIT KIND PATH PRESENT", and then "TIME[@[DATE]]=VALUE" for each noted value.
func (f *InputFacts) parseHistory(word []string) (err error) {
	history := &inputHistory{present: word[3]}
	for entry := range strings.FieldsSeq(word[4]) {
		var noted notedValue
		var seen, date string
		seen, noted.value, _ = strings.Cut(entry, "=")
		seen, date, noted.isAfterSwitch = strings.Cut(seen, "@")
		if noted.lastSeen, err = strconv.ParseInt(seen, 10, 64); err != nil {
			return err
		}
		if date != "" {
			if noted.replaced, err = time.Parse(dateOfFind, date); err != nil {
				return err
			}
		}
		history.noted = append(history.noted, noted)
	}
	if len(history.noted) == 0 {
		return errors.New("has no values")
	}
	f.histories[Watched{Unit: word[0], Kind: WatchedKind(word[1]), Path: word[2]}] = history
	return nil
}

// dateOfFind is the format of %T+, in UTC.
const dateOfFind = "2006-01-02+15:04:05.999999999"

// parseRun reads "UNIT INVOCATION DATE".
func (f *InputFacts) parseRun(word []string) error {
	began, err := time.Parse(dateOfFind, word[2])
	f.runs[word[0]] = serviceRun{word[1], began}
	return err
}

// parseSecret reads "PATH rotated|earlier RELOAD-UNITS".
func (f *InputFacts) parseSecret(word []string) error {
	f.rotated[word[0]] = word[1] == "rotated"
	f.reloadUnits[word[0]] = word[2]
	return nil
}

// parseUser reads "UNIT PATH".
func (f *InputFacts) parseUser(word []string) error {
	f.users = append(f.users, Watched{Unit: word[0], Kind: WatchedSecret, Path: word[1]})
	return nil
}

func (f *InputFacts) parseService(word []string) error {
	f.Services.Add(word[0])
	return nil
}

func (f *InputFacts) parseWasStale(word []string) error {
	f.wasStale = append(f.wasStale, word[0])
	return nil
}

// judgeInputs finds the stale services, and those that share a secret with them.
func (h *Host) judgeInputs() {
	f := h.SecretFacts.Inputs
	if f == nil {
		return
	}
	h.SecretFacts.Inputs = nil
	var stale []Watched
	wasStale, lacksSecret := f.wasStale, []string{}
	for _, in := range slices.SortedFunc(maps.Keys(f.histories), Watched.Compare) {
		history := f.histories[in]
		inUse := f.valueInUse(in)
		if history.wasOutdatedBeforeSwitch(inUse) && f.matters(in) {
			wasStale = append(wasStale, in.Unit)
		}
		switch {
		case history.value(inUse) == history.present:
		case in.Kind == WatchedSecret && history.present == missingValue: // it was not rotated, and the service may not start again
			lacksSecret = append(lacksSecret, in.Unit)
		case f.matters(in):
			stale = append(stale, in)
		}
	}
	describe := f.Services.describer(lacksSecret)
	for _, in := range stale {
		input := describe(in, f.runs[in.Unit].invocation)
		input.WasStale = slices.ContainsFunc(input.Affected, func(unit string) bool { return slices.Contains(wasStale, unit) })
		h.addStale(input)
	}
	for _, in := range f.sharers(stale) {
		h.SecretFacts.Sharers = append(h.SecretFacts.Sharers, describe(in, f.runs[in.Unit].invocation))
	}
}

// matters reports whether an old value of the input makes its service stale. Without an answer from systemd, it does.
func (f *InputFacts) matters(in Watched) bool {
	unit := f.Services[in.Unit]
	switch {
	case InstallsSecrets(in.Unit):
		return false
	case unit == nil:
		return true
	case in.Kind == WatchedUnit && (!systemd.ForbidsRestart(unit) || onlyReloads(unit)): // the switch has seen to it
		return false
	}
	return isAtWork(unit, in.Kind)
}

// value returns a noted value, or for the index after the last one the present value.
func (history *inputHistory) value(i int) string {
	if i == len(history.noted) {
		return history.present
	}
	return history.noted[i].value
}

// wasOutdatedBeforeSwitch reports whether a value had been replaced already when the last switch began.
func (history *inputHistory) wasOutdatedBeforeSwitch(i int) bool {
	for last, noted := range slices.Backward(history.noted) {
		if !noted.isAfterSwitch {
			return i < last && history.value(i) != noted.value && noted.value != missingValue
		}
	}
	return false
}

// valueInUse returns the index of the value that a service has read last.
func (f *InputFacts) valueInUse(in Watched) int {
	unit, history := f.Services[in.Unit], f.histories[in]
	reload, hasReloaded := unit.LastReload()
	first := f.valueAtStart(in)
	if !hasReloaded || !f.isRenewedByReload(in) {
		return first
	}
	offered := max(history.valueAt(reload), first)
	if reload.HasSucceeded {
		return offered
	}
	// The service has refused that value. systemd doesn't tell us about earlier reloads, so it most likely has the one before.
	for i := offered - 1; i >= first; i-- {
		if history.value(i) != history.value(offered) {
			return i
		}
	}
	return offered
}

func (f *InputFacts) isRenewedByReload(in Watched) bool {
	isDeclared := strings.Contains(f.reloadUnits[in.Path], strconv.Quote(in.Unit))
	return in.Kind == WatchedFile || in.Kind == WatchedSecret && isDeclared && !isReadBySystemd(f.Services[in.Unit], in.Path)
}

// valueAt returns the index of the value that a reload has found. One during a switch finds the new value, unless the host has
// seen that arrive only afterwards.
func (history *inputHistory) valueAt(reload systemd.Reload) int {
	for i, noted := range history.noted {
		isKnownExactly := !noted.replaced.IsZero()
		if isKnownExactly && !reload.Began.After(noted.replaced) || !isKnownExactly && noted.lastSeen > reload.EndedMilliseconds {
			return i
		}
	}
	return len(history.noted)
}

// valueAtStart returns the index of the value that a service has started with. That is the first, unless the service has started
// during a switch, and after the new value had arrived. Where a unit installs the secrets, sops-nix restarts services before it moves
// its link (installSecrets in its main.go), and no service waits for agenix.
func (f *InputFacts) valueAtStart(in Watched) int {
	replaced, began := f.histories[in].noted[0].replaced, f.runs[in.Unit].began
	// The dates of files advance in ticks of some milliseconds, so only an ordering can decide a tie.
	waitsForInstaller := slices.ContainsFunc(f.Services[in.Unit].List("After"), InstallsSecrets)
	startedLater := began.After(replaced) || began.Equal(replaced) && waitsForInstaller
	if !replaced.IsZero() && startedLater {
		return 1
	}
	return 0
}

// sharers returns the services that have started or failed with the new value of a secret, while others may have the old one.
// A password often comes in two files, so such a service also shares the secrets of the stale services that it starts after.
func (f *InputFacts) sharers(stale []Watched) []Watched {
	changed, outdated := maps.Clone(f.rotated), map[Watched]bool{}
	for in, history := range f.histories {
		if in.Kind == WatchedSecret && history.present != missingValue && history.value(f.valueAtStart(in)) != history.present {
			changed[in.Path], outdated[in] = true, true
		}
	}
	if len(outdated) == 0 {
		return nil
	}
	var all []Watched
	for _, user := range f.users {
		for name, unit := range f.Services {
			in, isNamed := user.For(name)
			_, isRunning := f.runs[name]
			hasTriedToStart := isRunning || unit["ActiveState"] == "failed" || unit["ActiveState"] == "activating"
			if !isNamed || !hasTriedToStart || !changed[in.Path] || outdated[in] {
				continue
			}
			all = append(all, in)
			for _, earlier := range stale {
				if earlier.Kind == WatchedSecret && slices.Contains(unit.List("After"), earlier.Unit) {
					all = append(all, Watched{Unit: name, Kind: WatchedSecret, Path: earlier.Path})
				}
			}
		}
	}
	slices.SortFunc(all, Watched.Compare)
	return slices.Compact(all)
}
