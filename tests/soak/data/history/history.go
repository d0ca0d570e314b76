// Package history describes what a team does to one host: its commits, its deploys, and what goes wrong meanwhile.
// A history is one line of text, such as "socket srv: move break apply+kill@step reboot fix apply".
package history

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Trait is a way in which a service or its node differs from the plainest one.
type Trait string

const (
	// Worker is a second unit with the same folder, which writes when it stops.
	Worker Trait = "worker"
	// Socket starts the service for each order, if it is down.
	Socket Trait = "socket"
	// Wants is a timer whose job has Wants= on the service.
	Wants Trait = "wants"
	// Dynamic is DynamicUser.
	Dynamic Trait = "dynamic"
	// Link is an absolute link in the folder, through which the service writes.
	Link Trait = "link"
	// Srv has all folders outside /var/lib, and LeavesVarLib all but the first.
	Srv          Trait = "srv"
	LeavesVarLib Trait = "leaves"
	// Postgres keeps the orders in the real PostgreSQL. Its one move is the upgrade from version 17 to 18.
	Postgres Trait = "postgres"
	// Chat is a step on the deployer between the move and the switch, which takes a second.
	Chat Trait = "chat"
	// AutoRollback and UnlessUpgraded are the values of the node's autoRollback.
	AutoRollback   Trait = "auto-rollback"
	UnlessUpgraded Trait = "unless-upgraded"
)

var traits = []Trait{Worker, Socket, Wants, Dynamic, Link, Srv, LeavesVarLib, Postgres, Chat, AutoRollback, UnlessUpgraded}

// exclusive lists the groups of traits of which a history can have only one.
var exclusive = [][]Trait{
	{Dynamic, Srv, LeavesVarLib, Postgres},
	{Postgres, Worker},
	{Postgres, Link},
	{AutoRollback, UnlessUpgraded},
}

// Action is a commit, or something that the team does to the host.
type Action string

// The commits. [Config.After] says what they change.
const (
	Edit    Action = "edit"
	Tune    Action = "tune"
	Move    Action = "move"
	Bare    Action = "bare-move"
	Partial Action = "partial-move"
	AddLine Action = "add-line"
	Upgrade Action = "upgrade"
	Break   Action = "break"
	Fix     Action = "fix"
	Revert  Action = "revert"
)

const (
	Apply    Action = "apply"
	Rollback Action = "rollback"
	// Paste runs the first command that the last result has offered, if there is one.
	Paste  Action = "paste"
	Reboot Action = "reboot"
)

var commits = []Action{Edit, Tune, Move, Bare, Partial, AddLine, Upgrade, Break, Fix, Revert}

// IsCommit reports whether the action changes only the flake.
func (a Action) IsCommit() bool { return slices.Contains(commits, a) }

// IsDeploy reports whether the action always runs the program to change the host.
func (a Action) IsDeploy() bool { return a == Apply || a == Rollback }

// Fault is what happens during a deploy.
type Fault string

const (
	Kill Fault = "kill"
	// Suspend stops the deployer and its network, and Disconnect only the network. Both last until the host has stopped waiting.
	Suspend    Fault = "suspend"
	Disconnect Fault = "disconnect"
	// Blip is a loss of the network for two seconds.
	Blip       Fault = "blip"
	HostReboot Fault = "reboot"
)

var faults = []Fault{Kill, Suspend, Disconnect, Blip, HostReboot}

// Moment is when a fault strikes. If a deploy has no such moment, the fault strikes at the next one.
type Moment string

const (
	// Copied is the arrival of the new system on the host.
	Copied Moment = "copy"
	// Stopped is the first order that gets no answer.
	Stopped Moment = "stop"
	// Stepped is the end of the first step before the switch, which is the move if one is due.
	Stepped Moment = "step"
	// Activated is the first answer under the new system.
	Activated Moment = "activation"
	// Switched is the end of the switch and its test login. The boot entry comes later.
	Switched Moment = "switch"
)

// moments are in the order of a deploy that moves data.
var moments = []Moment{Copied, Stopped, Stepped, Activated, Switched}

// IsReachedBy reports whether a deploy that is at another moment has come to this one, or gone past it.
func (m Moment) IsReachedBy(other Moment) bool {
	return slices.Index(moments, other) >= slices.Index(moments, m)
}

// Event is one word of a history.
type Event struct {
	Action Action
	// Only a deploy has a fault, and its moment.
	Fault Fault
	At    Moment
	// Then is Apply or Reboot if that follows an apply with a fault at once, while the host may still wait for its deployer.
	Then Action
}

func (e Event) String() string {
	word := string(e.Action)
	if e.Fault != "" {
		word += fmt.Sprintf("+%s@%s", e.Fault, e.At)
	}
	if e.Then != "" {
		word += "+" + string(e.Then)
	}
	return word
}

// History begins with a host that runs the service, and has booted it.
type History struct {
	Traits []Trait
	Events []Event
}

// Has reports whether the history has a trait.
func (h History) Has(t Trait) bool { return slices.Contains(h.Traits, t) }

// Deploys counts the runs that the history has for certain, including the one after the faults have ended.
func (h History) Deploys() int {
	n := 1
	for _, e := range h.Events {
		if e.Action.IsDeploy() {
			n++
		}
	}
	return n
}

// Folders are those that the service gets, move by move.
func (h History) Folders() []string {
	switch {
	case h.Has(Postgres):
		return []string{"/var/lib/postgresql/17", "/var/lib/postgresql/18"}
	case h.Has(Srv):
		return []string{"/srv/shop", "/mnt/big/shop", "/srv/market", "/opt/bazaar"}
	case h.Has(LeavesVarLib):
		return []string{"/var/lib/shop", "/srv/shop", "/mnt/big/shop", "/var/lib/bazaar"}
	}
	return []string{"/var/lib/shop", "/var/lib/store", "/var/lib/market", "/var/lib/bazaar"}
}

func (h History) String() string {
	var text strings.Builder
	for _, t := range h.Traits {
		text.WriteString(string(t) + " ")
	}
	line := strings.TrimSpace(text.String()) + ":"
	for _, e := range h.Events {
		line += " " + e.String()
	}
	return line
}

// Parse reads what [History.String] has written.
func Parse(line string) (History, error) {
	head, tail, found := strings.Cut(line, ":")
	if !found {
		return History{}, errors.New(`expected traits, a colon and events, as in "socket: move apply reboot"`)
	}
	var h History
	for word := range strings.FieldsSeq(head) {
		if !slices.Contains(traits, Trait(word)) {
			return History{}, fmt.Errorf("expected one of the traits %v, got %q", traits, word)
		}
		h.Traits = append(h.Traits, Trait(word))
	}
	if group := h.clash(); group != nil {
		return History{}, fmt.Errorf("a history can have only one of %v", group)
	}
	config := h.First()
	for word := range strings.FieldsSeq(tail) {
		e, err := parseEvent(word)
		if err != nil {
			return History{}, fmt.Errorf("%s: %w", word, err)
		}
		if e.Action.IsCommit() {
			if !h.allows(config, e.Action) {
				return History{}, fmt.Errorf("%s is not possible after %q", word, h)
			}
			config = config.After(e.Action)
		}
		h.Events = append(h.Events, e)
	}
	return h, nil
}

// clash returns a group of exclusive traits of which the history has several.
func (h History) clash() []Trait {
	for _, group := range exclusive {
		present := slices.DeleteFunc(slices.Clone(group), func(t Trait) bool { return !h.Has(t) })
		if len(present) > 1 {
			return group
		}
	}
	return nil
}

func parseEvent(word string) (Event, error) {
	action, rest, hasFault := strings.Cut(word, "+")
	strike, then, hasThen := strings.Cut(rest, "+")
	fault, at, _ := strings.Cut(strike, "@")
	e := Event{Action: Action(action), Fault: Fault(fault), At: Moment(at), Then: Action(then)}
	actions := slices.Concat(commits, []Action{Apply, Rollback, Paste, Reboot})
	switch {
	case !slices.Contains(actions, e.Action):
		return e, fmt.Errorf("expected one of %v", actions)
	case !hasFault:
		return e, nil
	case !e.Action.IsDeploy():
		return e, errors.New("only apply and rollback can have a fault")
	case !slices.Contains(faults, e.Fault) || !slices.Contains(moments, e.At):
		return e, fmt.Errorf("expected one of the faults %v, @, and one of the moments %v", faults, moments)
	case !hasThen:
		return e, nil
	case e.Action != Apply:
		return e, errors.New("only apply can be followed at once")
	case e.Then != Apply && e.Then != Reboot:
		return e, errors.New("expected apply or reboot after the fault")
	}
	return e, nil
}
