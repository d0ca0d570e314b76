package host

import "testing"

func TestFailureFollowsTheHistory(t *testing.T) {
	const failed = `change kept 2 {"system":"/new","purpose":"outcome","failed":{"verdict":"degraded","units":["app"],"downgrades":{"/old":["db"]}}}`
	downgrades := map[string][]string{"/old": {"db"}}
	failure := &Failure{System: "/new", Verdict: "degraded", Units: []string{"app"}, Downgrades: downgrades}
	after := func(line string) *Failure { return answering("generation 2", failed, "change "+line).Failure }
	rows[*Failure]{
		"no history":                        {answering("generation 2").Failure, nil},
		"the last line":                     {answering("generation 2", failed).Failure, failure},
		"another tool has set the profile":  {answering("generation 3", failed).Failure, &Failure{System: "/new", Downgrades: downgrades}},
		"a later failure":                   {after(`kept 2 {"system":"/fix","purpose":"outcome","failed":{"verdict":"no-login"}}`), &Failure{System: "/fix", Verdict: "no-login"}},
		"a good outcome":                    {after(`kept 2 {"system":"/new","purpose":"outcome"}`), nil},
		"a good outcome, and then a tool":   {after(`kept 1 {"system":"/new","purpose":"outcome"}`), nil},
		"a rollback with nothing to do":     {after(`kept 2 {"system":"/old","purpose":"rollback"}`), nil},
		"an activation":                     {after(`test 2 {"system":"/fix"}`), nil},
		"a boot entry":                      {after(`boot 3 {"system":"/fix"}`), nil},
		"restored secrets":                  {after(`kept 2 {"system":"/new","purpose":"failure"}`), failure},
		"a failure in a line of no outcome": {after(`kept 2 {"system":"/fix","failed":{"verdict":"no-login"}}`), failure},
		"the same in another generation":    {after(`kept 1 {"system":"/fix","failed":{"verdict":"no-login"}}`), failure},
		"a torn line":                       {after(`test 2 {"sys`), failure},
	}.check(t)
}

func TestFailedLog(t *testing.T) {
	logOf := func(lines ...string) string { return answering(lines...).FailedLog() }
	rows[string]{
		"no run":                        {logOf(), ""},
		"a success":                     {logOf("run a test ended 0 /new"), ""},
		"a running activation":          {logOf("run a test running - /new"), ""},
		"failed units":                  {logOf("run a test ended 4 /new"), "/run/deploy-ssh/a/test.log"},
		"they don't explain the loader": {logOf("run a test ended 4 /new", "unmade-entry /new"), ""},
		"a failed loader":               {logOf("run a test ended 4 /new", "run a boot ended 1 /new", "unmade-entry /new"), "/run/deploy-ssh/a/boot.log"},
		"a good run of the same deploy": {logOf("run a test ended 2 /new", "run a back ended 0 /old"), "/run/deploy-ssh/a/test.log"},
		"a later deploy":                {logOf("run a test ended 2 /new", "run b test ended 0 /fix"), ""},
	}.check(t)
}
