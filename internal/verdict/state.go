package verdict

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Which names a system from the view of a deploy.
type Which int

const (
	// Unread is one that nobody could read.
	Unread Which = iota
	// Old is the one of the deploy's probe, unless that is the wanted one.
	Old
	Wanted
	// LastBooted is the one that the host had booted before the deploy, unless that is the old or the new system.
	LastBooted
	Other
	// None stands for that of a node that has only other profiles.
	None
	// whichever stands in texts that are about no certain host.
	whichever
)

// State is what the last reading of a host shows. The zero value is that of a host that was never read.
type State struct {
	// Runs is the running system, and Boots the one that a reboot starts.
	Runs, Boots Which
	// Touched says that the deploy has changed more than its store: secrets, or something by a step or a reboot.
	Touched bool
	// Profiled says that it has activated a profile beside the system.
	Profiled bool
	// OnlySecrets names those that it has placed, if it has left the system alone.
	OnlySecrets string
	// Rollback says that the run is one, so that its "new" system is the older one.
	Rollback bool
	// BootsIsNoted says that a note names the system that a reboot starts, so that no text has to.
	BootsIsNoted bool
}

var anyHost = State{Runs: Wanted, Boots: whichever}

// StateOf compares the last reading of a host with its probe, and with the systems that it should run and boot.
func StateOf(probe, last host.Host, toRun, toBoot string) State {
	which := func(system, old, wanted string) Which {
		switch system {
		case "":
			return Unread
		case wanted:
			return Wanted
		case old:
			return Old
		case probe.Booted:
			return LastBooted
		}
		return Other
	}
	if probe.NoSystem {
		return State{Runs: None, Boots: None}
	}
	s := State{Runs: which(last.Running, probe.Running, toRun), Boots: which(last.NextBoot(), probe.NextBoot(), toBoot)}
	if _, proven := last.Boots(toBoot); !proven && last.Loader == "" {
		s.Boots = Unread
	}
	return s
}

var phrases = map[Which]struct{ runs, boots, rescue string }{
	Unread:     {"deploy-ssh can't tell which system the host runs", "deploy-ssh can't tell which system a reboot starts.", "use its console"},
	Old:        {"The host runs {old}", "A reboot starts {previous}.", "reboot it"},
	Wanted:     {"The host runs {new}", "A reboot starts {new}.", "choose an earlier generation in its boot menu"},
	LastBooted: {"The host runs the system that it had booted before", "A reboot starts the system that the host had booted before.", "reboot it"},
	Other:      {"The host runs another system", "A reboot starts neither {new} nor the previous one.", "use its console"},
	None:       {"The host has its profiles", "", "use its console"},
	whichever:  {"", "The result says which system a reboot starts.", "reboot it into the old system"},
}

// Say fills in what a text claims about the host's systems, so that no table can claim it falsely.
func (s State) Say(text string) string {
	unactivated := "nothing was activated"
	if s.Profiled {
		unactivated = "the system was not activated"
	}
	if !strings.Contains(text, "{") {
		return text
	}
	switch rest, isContrast := strings.CutPrefix(text, "{runs}, but "); {
	case isContrast && s.OnlySecrets != "" && s.Runs != None:
		text = "Only secrets have changed (" + s.OnlySecrets + "), but " + strings.TrimSuffix(rest, "{boots}")
	case isContrast && s.Runs == None:
		text = strings.ToUpper(rest[:1]) + rest[1:]
	}
	if s.BootsIsNoted {
		text = strings.TrimSuffix(text, "{boots}")
	}
	anything, untouched := "anything was changed on the host", "the host was not touched"
	if s.Touched {
		anything, untouched = "the activation", unactivated
	}
	text = strings.TrimSpace(strings.NewReplacer("{runs}", phrases[s.Runs].runs, "{boots}", phrases[s.Boots].boots, "{rescue}", phrases[s.Boots].rescue,
		"{anything}", anything, "{untouched}", untouched, "{unactivated}", unactivated).Replace(text))
	if s.Rollback {
		return rollbackNames.Replace(text)
	}
	return deployNames.Replace(text)
}

var (
	deployNames   = strings.NewReplacer("{new}", "the new system", "{old}", "its old system", "{previous}", "the previous system")
	rollbackNames = strings.NewReplacer("{new}", "the rollback's target", "{old}", "the system that you wanted to leave", "{previous}", "the same system as before the rollback")
)
