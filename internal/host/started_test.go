package host

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

func TestWhetherAUnitHasStarted(t *testing.T) {
	// The events that go badly need no names here.
	ids := strings.NewReplacer("start", string(systemd.Started), "success", string(systemd.Succeeded))
	started := func(events string, more ...string) bool {
		return answering(append(more, "events a "+ids.Replace(events))...).Units[0].Started
	}
	const (
		shown = "last-start a ActiveState=active Result=success InactiveExitTimestampMonotonic=950000000 "
		times = "start-times a 800000 900000000"
	)
	rows[bool]{
		"a job works at its second try": {started("failure success start"), true},
		"or once its dependency does":   {started("dependency start success"), true},
		"its failure was only reset":    {started("failure"), false},
		"its dependency fails again":    {started("start dependency"), false},
		"it crashes again":              {started("failure start failure"), false},
		"an earlier run has ended":      {started("success"), false},
		"nothing has started it":        {started(""), false},
		"the journal has the last word": {started("start failure", shown, times), false},

		"quiet: its second start works":     {started("failure", shown, times), true},
		"quiet: it has never failed":        {started("", shown, "start-times a 800000 0"), true},
		"quiet: a job has ended well":       {started("", shown+"ActiveState=inactive", times), true},
		"quiet: it is still starting":       {started("", shown+"ActiveState=activating", times), false},
		"quiet: it has a bad result":        {started("", shown+"ActiveState=inactive Result=exit-code", times), false},
		"quiet: its failure was only reset": {started("", shown+"ActiveState=inactive", "start-times a 800000 951000000"), false},
		"quiet: a start before the switch":  {started("", shown, "start-times a 960000 900000000"), false},
		"quiet: the journal doesn't answer": {started("", shown), false},
		"quiet: systemd doesn't answer":     {started("", times), false},
		"quiet: the note is damaged":        {started("", shown, "start-times a x 0"), false},
	}.check(t)
}

func TestWhoHasRestartedAUnit(t *testing.T) {
	bySwitch := func(unit string) bool { return answering("new-run " + unit).Units[0].Restarted }
	rows[bool]{
		"the switch":            {bySwitch("db.service"), true},
		"although with a path":  {bySwitch("db.service TriggeredBy=db.path"), true},
		"systemd":               {bySwitch("db.service NRestarts=1"), false},
		"a timer":               {bySwitch("db.service TriggeredBy=db.path db.timer"), false},
		"a program":             {bySwitch("db.service Transient=yes"), false},
		"a login":               {bySwitch("user@0.service"), false},
		"a login, for a folder": {bySwitch("user-runtime-dir@0.service"), false},
	}.check(t)
}

func TestWhetherAServiceHasRecovered(t *testing.T) {
	recovered := func(properties string, more ...string) bool {
		return answering(append(more, "retried a NRestarts=1 "+properties)...).Units[0].Recovered
	}
	rows[bool]{
		"it runs":                {recovered("ActiveState=active"), true},
		"a job is done":          {recovered("ActiveState=inactive Type=oneshot"), true},
		"a daemon has ended":     {recovered("ActiveState=inactive Type=simple"), false},
		"it is starting":         {recovered("ActiveState=activating"), false},
		"its last run is bad":    {recovered("ActiveState=inactive Type=oneshot Result=signal"), false},
		"it has not been steady": {recovered("ActiveState=active", "failed a"), false},
	}.check(t)
}
