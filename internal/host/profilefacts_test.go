package host

import "testing"

// profileAnswering returns the profile whose script has printed these lines.
func profileAnswering(lines ...string) Profile {
	all := []string{"profile-name home"}
	for _, line := range lines {
		all = append(all, "of-profile "+line)
	}
	return answering(all...).ProfileNamed("home")
}

// A line that is no fact counts as an error. Each bad line differs from the good one beside it in one respect.
func TestWhichLinesAreFactsOfAProfile(t *testing.T) {
	const run = "run 1 ended id /p"
	for good, bad := range map[string][]string{
		"log x": nil, "more yes": nil, "no-manager yes": nil, "stamp {}": nil, "change torn": nil, "other-script yes": nil, "unbegun yes": nil,
		"link /l":               {"link l", "odd /l"},
		"holds 1 /p":            {"holds x /p", "holds 1 p", "odd 1 /p"},
		"running /p":            {"running p"},
		"starts /p":             {"starts p"},
		"specialisation /p gui": {"specialisation p gui", "specialisation /p", "odd /p gui"},
		"past 1 2 /p":           {"past x 2 /p", "past 1 2 p", "odd 1 2 /p"},
		run:                     {"run x ended id /p", "run 1 ended id p", "odd 1 ended id /p"},
		"result 1 0 -":          {"result x 0 -", "result 1 0"},
		"open x":                nil,
		"process 7":             {"process x", "odd 7"},
	} {
		if got := profileAnswering(run, good).Unread; got != unanswered {
			t.Errorf("%q counts as an error", good)
		}
		for _, line := range bad {
			if got := profileAnswering(run, line).Unread; got != line {
				t.Errorf("%q counts as a fact", line)
			}
		}
	}
	rows[string]{
		"a result without a run":     {profileAnswering("result 1 0 -").Unread, "result 1 0 -"},
		"open without a run":         {profileAnswering("open 1 /p").Unread, "open 1 /p"},
		"a process without a run":    {profileAnswering("process 7").Unread, "process 7"},
		"an empty line":              {profileAnswering("no user", "").Unread, "no user"},
		"noise after the end":        {profileAnswering("read yes", "noise").Unread, ""},
		"one that was not asked for": {answering("profile-name app", "of-profile read yes").ProfileNamed("home").Unread, unanswered},
	}.check(t)
	rows[any]{
		"a specialisation":        {profileAnswering("specialisation /p my gui").Specialisation, "my gui"},
		"generations":             {len(profileAnswering("past 1 2 /p", "past 2 x /p").Generations), 1},
		"changes":                 {len(profileAnswering(`change test 1 {"system":"/p"}`, "change torn").Changes), 1},
		"open since a generation": {profileAnswering(run, "open 2 /old").Run.Since, Generation{Number: 2, System: "/old"}},
		"open since no number":    {profileAnswering(run, "open x /old").Run.Since, Generation{}},
		"open since no package":   {profileAnswering(run, "open 2 ").Run.Since, Generation{}},
	}.check(t)
}

func TestStateOfAProfile(t *testing.T) {
	unproven := func(lines ...string) bool {
		return profileAnswering(append([]string{"holds 2 /p", "run 1 ended id /p"}, lines...)...).Unproven()
	}
	rows[bool]{
		"unproven: no run":                  {Profile{}.Unproven(), false},
		"unproven: a cut run":               {unproven(), true},
		"unproven: a success":               {unproven("result 2 0 -"), false},
		"unproven: unfinished steps":        {unproven("result 2 0 -", "open 1 /old"), true},
		"unproven: a failure":               {unproven("result 2 1 -"), true},
		"unproven: another tool came later": {unproven("result 1 1 -"), false},
		"unproven: a good rollback":         {unproven("result 2 1 0"), false},
		"unproven: a failed rollback":       {unproven("result 2 1 1"), true},
		"unproven: a removed link":          {unproven("result 2 1 removed"), false},

		"busy: no run":        {Profile{}.Run.Busy(), false},
		"busy: a running one": {profileAnswering("run 1 running id /p").Run.Busy(), true},
		"busy: a cut one":     {profileAnswering("run 1 cut id /p").Run.Busy(), false},

		"has: its package":            {Profile{Package: "/p"}.Has("/p"), true},
		"has: its base":               {Profile{Package: "/gui", Base: "/p"}.Has("/p"), true},
		"has: another package":        {Profile{Package: "/gui", Base: "/p"}.Has("/q"), false},
		"has: no package is no base":  {Profile{Package: "/p"}.Has(""), false},
		"runs its link":               {Profile{Running: "/p", Starts: "/p"}.RunsItsLink(), true},
		"runs a specialisation of it": {Profile{Running: "/gui", Starts: "/p", Specialisation: "gui"}.RunsItsLink(), true},
		"runs another generation":     {Profile{Running: "/q", Starts: "/p"}.RunsItsLink(), false},
		"runs nothing":                {Profile{}.RunsItsLink(), false},
	}.check(t)
}
