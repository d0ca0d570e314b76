package scenario_test

import (
	"context"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

// A deploy does not wait for ever for a host that freezes in the middle of a switch. What the
// host did meanwhile is found out when it answers again.
func frozenHost(t *testing.T, w scenario.World, r *rig.Rig) {
	web1 := r.Host("web1")
	sh := func(script string) func(context.Context) error { return on(web1, script) }
	const going = "takes its time: 2"
	play(t, w, web1, []row{
		// sshd goes on answering the keepalive, so only the silence shows it.
		{fault: "what follows the switch is frozen", attribute: "slow", at: going, flags: "--switch-timeout 60s --command-timeout 15s",
			during: sh(`pkill -STOP -f '^/bin/sh -c unset size' && await 'pgrep -x sh -r T'`),
			after:  sh("pkill -CONT -x sh"), want: verdict.Switched, note: "reconnected"},
		{fault: "sshd is frozen", attribute: "slower", at: going, flags: "--switch-timeout 60s --keepalive-timeout 10s --connect-timeout 10s --reconnect-timeout 5s --confirm-timeout 0",
			during: sh("pkill -STOP sshd"), after: sh("pkill -CONT sshd"), want: verdict.Unknown, code: 3, reason: "no new connection within 5s"},
		{fault: "asked again", attribute: "slower", want: verdict.Switched},
	})
}
