package cli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// fieldValue is the value of a [settingFlag]. After the embedded value has parsed an argument, store sets the field.
type fieldValue struct {
	pflag.Value
	store func()
}

func (v fieldValue) Set(text string) error {
	if err := v.Value.Set(text); err != nil {
		return err
	}
	v.store()
	return nil
}

func boolField(field **bool) pflag.Value {
	var on bool
	return fieldValue{boolValue(&on), func() { *field = &on }}
}

func countField(field **int) pflag.Value {
	var n int
	return fieldValue{count{&n, 0}, func() { *field = &n }}
}

func durationField(field **nodemap.Duration, builtIn time.Duration) pflag.Value {
	d := builtIn
	return fieldValue{limit{&d, 0}, func() { *field = new(nodemap.Duration(d)) }}
}

// choiceField is for a field whose type parses itself.
func choiceField[T any, P interface {
	*T
	pflag.Value
}](field *P) pflag.Value {
	choice := P(new(T))
	return fieldValue{choice, func() { *field = choice }}
}

func dangersField(field **[]string) pflag.Value {
	var names []string
	return fieldValue{(*dangerNames)(&names), func() { *field = &names }}
}

// substituteField returns the values of two opposite flags. Either can turn substitution off, whatever their order.
func substituteField(field **bool) (substitute, noSubstitute pflag.Value) {
	allowed, forbidden := true, false
	store := func() { *field = new(allowed && !forbidden) }
	return fieldValue{boolValue(&allowed), store}, fieldValue{boolValue(&forbidden), store}
}

// specialisationField returns the values of the flags that choose a specialisation or the base system.
func specialisationField(field **string) (specialisation, noSpecialisation pflag.Value) {
	var name string
	var base bool
	store := func() { *field = ifGiven(name != "" || base, name) }
	return fieldValue{stringValue(&name), store}, fieldValue{boolValue(&base), store}
}

// boolValue returns pflag's own value for a variable; pflag exports no constructor.
func boolValue(variable *bool) pflag.Value {
	flags := unsorted()
	flags.BoolVar(variable, "value", *variable, "")
	return flags.Lookup("value").Value
}

// stringValue is like [boolValue].
func stringValue(variable *string) pflag.Value {
	flags := unsorted()
	flags.StringVar(variable, "value", *variable, "")
	return flags.Lookup("value").Value
}

// autoRollback is the value of --auto-rollback: a boolean flag that takes one more value.
type autoRollback struct{ *nodemap.Deploy }

func (autoRollback) Type() string            { return "bool" }
func (a autoRollback) Set(text string) error { return a.SetAutoRollback(text) }

func (a autoRollback) String() string {
	if a.KeepsUpgrades() {
		return nodemap.UnlessUpgraded
	}
	return strconv.FormatBool(a.GoesBack())
}

// backupExtension is the value of --backup-extension.
type backupExtension struct{ *nodemap.Deploy }

// fileExtension is the rule of that name in nix/schema.json.
var fileExtension = regexp.MustCompile(`^[A-Za-z0-9_.:+~-]*$`)

func (backupExtension) Type() string { return "string" }

func (b backupExtension) String() string { return b.Backup() }

func (b backupExtension) Set(text string) error {
	// A leading dash is the next flag of a command line that has left out the extension.
	if !fileExtension.MatchString(text) || strings.HasPrefix(text, "-") {
		return errors.New("expected a file name extension, such as backup")
	}
	b.BackupExtension = &text
	return nil
}

// dangerNames is the value of --accept-danger.
type dangerNames []string

func (names *dangerNames) Set(text string) error {
	for acceptance := range strings.SplitSeq(text, ",") {
		name, subject, hasSubject := strings.Cut(acceptance, ":")
		if !slices.Contains(danger.Names(), name) {
			return fmt.Errorf("there is no danger called %q; the names are %s", name, strings.Join(danger.Names(), ", "))
		}
		if hasSubject && subject == "" {
			return errors.New("the subject after the colon is missing")
		}
		*names = append(*names, acceptance)
	}
	return nil
}

func (names *dangerNames) String() string { return strings.Join(*names, ",") }
func (*dangerNames) Type() string         { return "NAME:SUBJECT" }
