package cli

import (
	"context"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

var shellQuestion = timedQuestion{otherwise: "Closing", text: "Open a root shell?"}

// offerShell offers the last open connection to a host, and again after each shell that has not repaired the login.
func (d *timedPrompt) offerShell(ctx context.Context, host deploy.LockOut) {
	d.inTurn(ctx, func() {
		terminal, node := d.process.direct().Stderr, host.Result.Node
		why := message.Of(host.Result.Reason, "\n"+host.Result.Meaning)
		for host.Session.Alive() && ctx.Err() == nil {
			fmt.Fprintf(terminal, "\n%s: %s\n", node, report.PrintableLines(d.process.redactor.Text(why.Whole())))
			fmt.Fprintf(terminal, "The deploy's connection to %s is still open, and may be the last way in.\n", node)
			if d.ask(ctx, shellQuestion) != answerYes {
				return
			}
			if err := d.rootShell(ctx, host.Session); err != nil {
				say(terminal, "no shell on %s: %v", node, err)
			}
			fmt.Fprintln(terminal, "Trying a new login.")
			err := host.Session.Remote.RunAfterLogin(ctx, remote.Script{Doing: "trying a test login", Text: "true\n"})
			if err == nil {
				fmt.Fprintf(terminal, "Logins to %s work again. Its result shows the state before your repair.\n", node)
				return
			}
			why = message.Of(err)
		}
	})
}
