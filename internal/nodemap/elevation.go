package nodemap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// The programs that make a user another one.
const (
	Doas = "doas"
	Sudo = "sudo"
	Su   = "su"
	Run0 = "run0"
)

// Root is the user that an elevation leads to.
const Root = "root"

// Elevation is how a login user becomes root: each stage starts the next one. It is empty if there is no need.
type Elevation []Stage

// IsOff reports whether a layer of settings has `elevate = false`. Other empty values inherit the layer below, and are nil.
func (e Elevation) IsOff() bool { return e != nil && len(e) == 0 }

// Stage is one program of an elevation.
type Stage struct {
	Program string `json:"program"`
	// User is the one that the program runs its command as; empty for root.
	User     string   `json:"user,omitzero"`
	Password Password `json:"password,omitzero"`
}

// Password says where the password of a stage comes from. Without a source it comes from the operator.
type Password struct {
	// Age, Command and File are those of a [Source].
	Age     string   `json:"age,omitzero"`
	Command []string `json:"command,omitzero"`
	File    string   `json:"file,omitzero"`
	// Name distinguishes the passwords that one user has on several hosts.
	Name string `json:"name,omitzero"`
}

// Source returns the source of the password, if the map has one.
func (p Password) Source() (_ Source, ok bool) {
	return Source{Age: p.Age, Command: p.Command, File: p.File}, p.Age != "" || len(p.Command) > 0 || p.File != ""
}

// String says where the password comes from; empty if the map doesn't say. It leaves out the arguments of a command,
// which may be `echo PASSWORD`.
func (p Password) String() string {
	source, ok := p.Source()
	switch {
	case len(p.Command) > 0:
		return "the command " + source.Program()
	case ok:
		return source.String()
	case p.Name != "":
		return fmt.Sprintf("you, under the name %q", p.Name)
	}
	return ""
}

// Target is the user that the stage leads to.
func (s Stage) Target() string { return cmp.Or(s.User, Root) }

// String is the stage as a person would type it.
func (s Stage) String() string {
	switch {
	case s.Target() == Root:
		return s.Program
	case s.Program == Su:
		return s.Program + " " + s.User
	}
	return s.Program + " -u " + s.User
}

// String is the elevation as a person would type it, such as "doas -u ops sudo". Every output shows this form.
func (e Elevation) String() string {
	return strings.Join(lists.Map(e, Stage.String), " ")
}

// Caller is the user who starts a stage.
func (e Elevation) Caller(stage int, login string) string {
	if stage == 0 {
		return login
	}
	return e[stage-1].Target()
}

// Account is the user whose password a stage may ask for.
func (e Elevation) Account(stage int, login string) string {
	if e[stage].Program == Su {
		return e[stage].Target()
	}
	return e.Caller(stage, login)
}

// UnmarshalJSON reads one stage or a list of stages, or false.
func (e *Elevation) UnmarshalJSON(text []byte) error {
	if string(text) == "false" {
		*e = Elevation{}
		return nil
	}
	if text[0] == '[' {
		err := json.Unmarshal(text, (*[]Stage)(e))
		if len(*e) == 0 {
			*e = nil
		}
		return err
	}
	var only Stage
	err := json.Unmarshal(text, &only)
	if *e = nil; only.Program != "" {
		*e = Elevation{only}
	}
	return err
}

// UnmarshalJSON reads a stage, or only the name of its program.
func (s *Stage) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, &s.Program)
	}
	type fields Stage
	return json.Unmarshal(text, (*fields)(s))
}
