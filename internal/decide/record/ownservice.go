package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// OwnService is the service on the host that this run belongs to, such as a CI runner. It is zero on other hosts.
type OwnService struct {
	Name string
	// Stops says that the switch would stop the service and end the run. Failure is why that is unknown.
	Stops   bool
	Failure string
}

func (s OwnService) reason() string {
	return "the switch would stop " + s.Name + ", which runs this command"
}

// Warning is for a deploy that goes ahead although the service stops.
func (s OwnService) Warning() string {
	return s.reason() + "; run it again to finish, and set restartIfChanged = false for that service"
}

// judge refuses a switch that the rollback timer would undo, because nobody would be left to confirm it. Without that timer, as in
// a local deploy, a second run can finish the work.
func (s OwnService) judge(r *Record) (f finding) {
	hasTimer := !r.plan.Here && r.plan.Settings.ConfirmTime() > 0
	switch {
	case s.Stops && hasTimer:
		return ends(verdict.Refused, s.reason()).because(cause.StopsOwnService)
	case s.Stops:
		f.note(s.Warning())
	case s.Failure != "":
		f.quote(message.Quoting("could not check whether "+s.reason(), s.Failure))
	}
	return f
}
