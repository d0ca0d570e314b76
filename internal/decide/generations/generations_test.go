package generations

import (
	"fmt"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var today = time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)

func system(number int) string { return fmt.Sprint("/s", number) }

// sixGenerations were made ten days apart, and the last one today.
func sixGenerations() []host.Generation {
	var all []host.Generation
	for number := 1; number <= 6; number++ {
		all = append(all, host.Generation{Number: number, System: system(number), Time: today.AddDate(0, 0, 10*(number-6))})
	}
	return all
}

func TestWhichGenerationsADeployDeletes(t *testing.T) {
	const daysAlone = "keepDays alone deletes no generations in a deploy; set keepGenerations too, or run deploy-ssh gc"
	h := host.Host{Generations: sixGenerations()}
	h.Generation = 6
	h.Running = system(6)
	h.Profile = system(6)
	type changes = []func(*Input)
	onlyDays := func(f *Input) { f.Settings = Settings{Days: 7, Now: today} }
	rollback := func(f *Input) { f.MayDelete = false }
	test := func(f *Input) { f.GoalBoots = false }
	upToDate := func(f *Input) { f.IsUpToDate = true }
	onlyProfiles := func(f *Input) { f.SystemDue = false }
	hasPlan := func(f *Input) { f.HasPlan = true }
	for name, tt := range map[string]struct {
		changes changes
		enabled bool
		deleted string
		note    string
	}{
		"a new system":               {nil, true, "[1 2 3 4 5]", ""},
		"the last 25 days stay":      {changes{func(f *Input) { f.Settings.Days = 25 }}, true, "[1 2]", ""},
		"the host's clock is ahead":  {changes{func(f *Input) { f.Settings.Now = today.AddDate(-1, 0, 0) }}, true, "[1 2 3 4 5]", ""},
		"0 keeps all":                {changes{func(f *Input) { f.Settings = Settings{HasNewest: true, Days: 7} }}, false, "[]", ""},
		"no setting":                 {changes{func(f *Input) { f.Settings = Settings{} }}, false, "[]", ""},
		"a rollback":                 {changes{rollback}, false, "[]", ""},
		"no boot entry is made":      {changes{test}, false, "[]", ""},
		"the new system has not run": {changes{func(f *Input) { f.StartsSystem = false }}, true, "[]", ""},
		"only a profile changes":     {changes{onlyProfiles}, true, "[1 2 3 4 5]", ""},
		"the host is up to date":     {changes{upToDate}, true, "[]", ""},
		"the flag acts there too":    {changes{upToDate, func(f *Input) { f.Settings.NewestByFlag = true }}, true, "[1 2 3 4 5]", ""},
		"a saved plan names fewer":   {changes{hasPlan, func(f *Input) { f.Planned = []int{2, 6} }}, true, "[2]", ""},
		"it names none":              {changes{hasPlan}, true, "[]", ""},

		"keepDays alone":           {changes{onlyDays}, false, "[]", daysAlone},
		"in a rollback":            {changes{onlyDays, rollback}, false, "[]", ""},
		"without a boot entry":     {changes{onlyDays, test}, false, "[]", ""},
		"with an unchanged system": {changes{onlyDays, onlyProfiles}, false, "[]", ""},
	} {
		f := Input{
			Settings:  Settings{Newest: 1, HasNewest: true, Now: today},
			MayDelete: true, GoalBoots: true, StartsSystem: true, SystemDue: true,
			Surplus: func(keep verdict.Retention, final int) []int { return verdict.Surplus(keep, h, system(7), final) },
		}
		for _, change := range tt.changes {
			change(&f)
		}
		c := Decide(f)
		if deleted := fmt.Sprint(c.Surplus(7)); c.IsEnabled != tt.enabled || deleted != tt.deleted || c.Note() != tt.note {
			t.Errorf("%s: enabled: %t, deletes %s, says %q", name, c.IsEnabled, deleted, c.Note())
		}
	}
}
