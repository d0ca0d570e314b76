package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// suggested returns the commands that follow a call, without the program's name. The program must accept each.
func suggested(t *testing.T, call string, c advice.Case) (lines []string) {
	t.Helper()
	cmd, rest, err := Root().Find(strings.Fields(call))
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	if err != nil {
		t.Fatal(err)
	}
	args := cmd.Flags().Args()
	c.Node, c.Root, c.Call = "db", true, callOf(Process{}, cmd.Flags(), cmd.Name(), args[0], args[1:])
	for _, command := range advice.For(c).Commands {
		line, ours := strings.CutPrefix(strings.ReplaceAll(command.Line, "'", ""), "deploy-ssh ")
		if err := Parse(strings.Fields(line)); ours && err != nil {
			t.Errorf("%s: %v", command.Line, err)
		}
		lines = append(lines, line)
	}
	return lines
}

func TestSuggestedCommands(t *testing.T) {
	degraded := advice.Case{Decision: verdict.Decision{Verdict: verdict.Degraded, Units: []string{"billing.service", "$(reboot)", "--flush"}}, Left: true, Back: 2}
	because := func(kind cause.Kind) advice.Case {
		return advice.Case{Decision: verdict.Decision{Verdict: verdict.Refused, Cause: cause.Cause{Kind: kind}}}
	}
	plain, after := because(0), verdict.Decision{Verdict: verdict.AfterFailed}
	const look = "-u billing"
	for _, tt := range []struct {
		call string
		of   advice.Case
		want []string
	}{
		{"apply .#nodes", degraded, []string{"logs db " + look, "rollback db --to 2", "apply --retry-failed", "apply db --accept-degraded"}},
		{"apply .#eu -F cfg --goal test --on @a -- --refresh", degraded, []string{
			"logs .#eu db --ssh-config cfg " + look + " -- --refresh", "rollback .#eu db --ssh-config cfg --to 2 -- --refresh",
			"apply .#eu --goal test --on @a --ssh-config cfg --retry-failed -- --refresh", "apply .#eu db --goal test --ssh-config cfg --accept-degraded -- --refresh"}},
		{"apply .#eu --option access-tokens=secret", degraded, []string{"logs .#eu db " + look, "rollback .#eu db --to 2"}},
		{"apply .#eu -- --argstr token secret", degraded, nil},
		{"apply git+https://me:secret@example.org/x#eu", degraded, nil},
		{"apply .#eu --via-cache https://me:secret@example.org", plain, nil},
		{"apply .#eu --combined", degraded, []string{"apply .#eu --combined", "apply .#eu --combined --accept-degraded"}},
		{"plan .#eu --untrusted", because(cause.UnusedKernels), []string{"plan .#eu db --untrusted"}},
		{"plan .#eu --out all.plan", because(cause.NeedsReboot), nil},
		{"secrets .#eu", degraded, []string{"logs .#eu db " + look, "rollback .#eu db --to 2", "secrets .#eu db"}},
		{"apply .#eu --retry-failed --max-failures 5% --keep-result=d", plain, []string{"apply .#eu --keep-result=d --max-failures 5% --retry-failed"}},
		{"apply .#eu --no-report --on @a", plain, []string{"apply .#eu db --no-report"}},
		{"apply .#eu --on - --password-fd 3", plain, []string{"apply .#eu db --ask-password"}},
		{"rollback .#eu", plain, []string{"rollback .#eu db"}},
		{"apply .#eu --option max-jobs=1", plain, []string{"apply .#eu --option max-jobs=1 --retry-failed"}},
		{"secrets .#eu", plain, []string{"secrets .#eu db"}},
		{"rollback .#eu", advice.Case{Decision: after, Chosen: 4}, []string{"rollback .#eu db --to 4"}},
		{"apply .#eu --reboot=never", advice.Case{Decision: after, Left: true, Back: 2}, []string{
			"rollback .#eu db --to 2 --reboot=never", "apply .#eu --reboot=never --retry-failed"}},
		{"apply .#eu --reboot=needed", advice.Case{Decision: after, Left: true, Back: 2}, []string{
			"rollback .#eu db --to 2 --reboot=needed", "apply .#eu --reboot=needed --retry-failed"}},
		{"apply .#eu --reboot", advice.Case{Decision: after, Left: true, Back: 2, Rebooted: true}, []string{
			"rollback .#eu db --to 2 --reboot", "apply .#eu --reboot --retry-failed"}},
		{"apply .#eu", advice.Case{Decision: after, Left: true}, []string{
			"generations .#eu db", "apply .#eu --retry-failed"}},
		{"apply .#eu --confirm-timeout 1m", because(cause.NeedsReboot), []string{"apply .#eu db --reboot"}},
		{"apply .#eu --password-file empty", because(cause.PasswordWanted), []string{"apply .#eu --retry-failed --ask-password"}},
	} {
		if diff := cmp.Diff(tt.want, suggested(t, tt.call, tt.of)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.call, diff)
		}
	}

	const many = "apply .#eu -F cfg --impure --require-pins --ask-password --connect-timeout 3s --no-steps --no-secrets --store-path db=/x"
	for kind := cause.UnknownName; kind <= cause.NewSecrets; kind++ {
		if suggested(t, many, because(kind)) == nil || advice.For(because(kind)).Next == advice.For(plain).Next {
			t.Errorf("cause %d has no advice of its own", kind)
		}
	}
	// A command repeats its verb only with flags that this has.
	for kind := range cause.NoUnit + 1 {
		needStartedUnits := []cause.Kind{cause.HarmfulSteps, cause.FailedUnits, cause.SwitchReported, cause.UnitsSentBack, cause.Stranded}
		if !slices.Contains(needStartedUnits, kind) { // a plan starts none
			suggested(t, "plan .#eu", because(kind))
		}
	}
	for _, row := range verdict.Table() {
		degraded.Verdict = row.Verdict
		if got := suggested(t, many, degraded); row.Class == verdict.Good && got != nil {
			t.Errorf("%s has the commands %q", row.Verdict, got)
		}
	}
}

// A command in a result must treat the host as the call has.
func TestSuggestionsKeepHowAHostIsTreated(t *testing.T) {
	callWith := func(line string, env ...string) advice.Call {
		cmd, err := parse(strings.Fields(line))
		if err != nil {
			t.Fatal(err)
		}
		return callOf(Process{Env: env}, cmd.Flags(), cmd.Name(), ".", nil)
	}
	after := func(call advice.Call, v verdict.Verdict, kind cause.Kind) string {
		a := advice.For(advice.Case{Node: "db", Call: call, Decision: verdict.Decision{Verdict: v, Cause: cause.Cause{Kind: kind}}})
		return a.Commands[len(a.Commands)-1].Line
	}
	optional := callWith("apply --no-report")
	optional.Optional = []string{"db"}
	for _, tt := range []struct{ got, want string }{
		{after(callWith("apply db --target-host h", "NIX_SSHOPTS=-p 2222", "DEPLOY_SSH_USER=@ssh-config"), verdict.Unreachable, 0),
			"DEPLOY_SSH_USER=@ssh-config NIX_SSHOPTS='-p 2222' deploy-ssh apply --target-host h --retry-failed"},
		{after(callWith("apply --target-host h", "NIX_SSHOPTS=-J jump"), verdict.Unreachable, 0), "deploy-ssh apply --target-host h --retry-failed"},
		{after(callWith("apply --ask-sudo-password --fast"), verdict.ElevationRefused, cause.PasswordWanted), "deploy-ssh apply --ask-sudo-password --retry-failed"},
		{after(optional, verdict.Skipped, 0), "deploy-ssh apply db --no-report --skip-offline"},
		{after(optional, verdict.Superseded, 0), "deploy-ssh status db --skip-offline"},
		{after(optional, verdict.Unknown, 0), "deploy-ssh apply db --no-report"},
		{after(callWith("apply --no-report"), verdict.Unreachable, 0), "deploy-ssh apply db --no-report"},
		{after(callWith("apply --all", "CI=true"), verdict.Unreachable, 0), "deploy-ssh apply db"},
		{after(callWith("apply --retry-failed --goal test", "CI=true"), verdict.NotStarted, 0), "deploy-ssh apply db --goal test"},
		{after(callWith("apply --all", "CI=false"), verdict.Unreachable, 0), "deploy-ssh apply --all --retry-failed"},
		{fmt.Sprint(callWith("apply --retry-failed", "CI=true").GoOnWithout([]string{"canary"})), "[]"},
		{optional.DeployOnly([]string{"web", "db"}, "canary")[0].Line, "deploy-ssh apply --no-report --exclude canary"},
		{callWith("plan --out p -F cfg --target-host h --skip-offline", "NIX_SSHOPTS=-p2").ApplyPlan("p"),
			"NIX_SSHOPTS=-p2 deploy-ssh apply --plan p --skip-offline --ssh-config cfg --target-host h"},
		{fmt.Sprint(callWith("apply --on -").GoOnWithout([]string{"canary"})), "[]"},
		{callWith("apply --on -").Locally(), "add --local"},
		{callWith("apply --on -").UndoRun("x", false), "deploy-ssh rollback --run=x"},
		{callWith("rollback --all --exclude -").Lifting([]string{"db"}, false), "deploy-ssh freeze db --lift"},
		{callWith("plan --all --exclude -").PlanWithBuild([]string{"db", "web"}), "deploy-ssh plan --on db,web --build"},
		{callWith("apply --on db --sudo").Locally(), "run:\n  deploy-ssh apply --on db --sudo --local"},
	} {
		if tt.got != tt.want {
			t.Errorf("\n got %s\nwant %s", tt.got, tt.want)
		}
	}
}
