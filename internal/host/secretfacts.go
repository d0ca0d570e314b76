package host

import (
	"errors"
	"regexp"
	"strings"
)

// SecretFacts are what a host says about its secrets without comparing their values.
type SecretFacts struct {
	// Present are the names of the secrets in our folder.
	Present []string
	// OutdatedClaims are those for which the host must learn that our map has begun or ceased to declare them.
	OutdatedClaims []string
	// Missing are the paths of the node's secrets that the host lacks. A rollback asks for them, and so does a status
	// that can't read their values.
	Missing []string
	// UnitStates has the ActiveState of each unit that is not inactive. Only a rollback asks, and then adds Uses from its target's units.
	UnitStates map[string]string
	Uses       []SecretUse
	// Sharers are the services that have a changed secret's new value, or have failed, while a stale one has the old value.
	Sharers Stale
	// Undecrypted are the paths of the secrets of sops-nix and agenix that are missing. AgeError is the last one of agenix's unit.
	Undecrypted []string
	AgeError    string
	// Carriers are the services that may carry our connection, or "*" for any.
	Carriers []string
	// Inputs is only set while an answer is being read.
	Inputs *InputFacts
	// UnfinishedRefill says that a rollback has placed missing secrets, and has not seen their units work.
	UnfinishedRefill bool
	// Old are the file names of the secrets that the host has kept for [Host.OldSecrets].
	Old []string
	// OldSince is the Unix time at which they were replaced, by the host's clock. Only a rollback asks.
	OldSince int
	// Watched is the deploy for whose watch the host keeps old values; empty if there is none.
	Watched string
	// Origin is the last deploy that added or removed a secret, or replaced one from the flake; nil if there is none.
	// Declared are the secrets that its map had, and those of other maps that the host had then.
	Origin   *Stamp
	Declared []string
	// Ciphertexts are part of that record, by secret, the oldest first.
	Ciphertexts []Ciphertext
	// Rotations are the successful changes of secrets, the oldest first, if the host was asked for its history.
	Rotations []Change
}

// SecretUse is a secret that a service of a rollback's target requires.
type SecretUse struct {
	File, Unit string
	// Missing says that the host lacks the file, and Awaited that the service is already down without it.
	Missing, Awaited bool
	// Idle says that the activation would not start the service, as with the job of a timer.
	Idle bool
}

// parseUnitState reads "UNIT STATE".
func parseUnitState(h *Host, value string) error {
	word := strings.Fields(value)
	if len(word) != 2 {
		return errors.New("is not a unit and a state")
	}
	if h.SecretFacts.UnitStates == nil {
		h.SecretFacts.UnitStates = map[string]string{}
	}
	h.SecretFacts.UnitStates[word[0]] = word[1]
	return nil
}

// SecretsOriginLine is the deploy record of the secrets as a host keeps it.
func SecretsOriginLine(s Stamp, declared []string) string {
	return "[" + strings.Join(declared, ",") + "] " + s.Line()
}

// parseSecretsOrigin skips a damaged record, which must not keep everybody from the host.
func parseSecretsOrigin(h *Host, value string) error {
	names, stamp, _ := strings.Cut(value, " ")
	h.SecretFacts.Origin = parseStamp(stamp)
	h.SecretFacts.Ciphertexts = parseCiphertexts(stamp)
	h.SecretFacts.Declared = strings.Split(strings.Trim(names, "[]"), ",")
	return nil
}

var watchedID = regexp.MustCompile(`^[\w.-]+$`)

func parseWatchedSecrets(h *Host, value string) error {
	if watchedID.MatchString(value) {
		h.SecretFacts.Watched = value
	}
	return nil
}
