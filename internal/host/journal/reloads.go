package journal

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// A reload of nginx is a signal, so systemd reports success whatever nginx makes of it. If nginx can't use the new settings, its master
// process logs [emerg] and keeps its old workers. Otherwise it starts new ones; see ngx_master_process_cycle.

var (
	// nginxEmergency matches nginx's own format, which has the ids of the process and the thread.
	nginxEmergency = regexp.MustCompile(`\[emerg\] \d+#\d+: `)
	// reopenFailure matches what nginx also logs when logrotate asks it to open its logs again.
	reopenFailure = regexp.MustCompile(`#\d+: (open|chown|chmod|stat)\(`)
)

const (
	// journalLag is how much later than the writer's own time a line's timestamp in the journal may be.
	journalLag = 200 * time.Millisecond
	// BindTime is how long nginx tries again to get an address that is in use; see ngx_open_listening_sockets.
	BindTime = 3 * time.Second
)

// RefusedReloads returns the services whose nginx has refused a reload and still runs with its old settings. It doesn't matter who
// has asked for the reload. isFinal is false while one of them may yet get its address.
func (r Reading) RefusedReloads() (refused []host.LoggedLine, isFinal bool) {
	isFinal = true
	for _, master := range r.masters() {
		errors := r.errorsOf(master)
		if len(errors) == 0 {
			continue
		}
		last := errors[len(errors)-1]
		age := r.now.Sub(last.at())
		if r.hasWorkerYoungerThan(master, age+journalLag) {
			continue
		}
		// The last line of a refused address doesn't name it.
		gaveUp := strings.HasSuffix(last.Message, "still could not bind()")
		if gaveUp && len(errors) > 1 {
			last = errors[len(errors)-2]
		}
		if !gaveUp && strings.Contains(last.Message, "bind() to ") && age < BindTime {
			isFinal = false
		}
		refused = append(refused, host.LoggedLine{Unit: last.From, Line: last.Message})
	}
	return refused, isFinal
}

// masters are the processes of nginx that have workers.
func (r Reading) masters() []process {
	return slices.DeleteFunc(slices.Clone(r.nginx), func(p process) bool {
		return !slices.ContainsFunc(r.nginx, func(worker process) bool { return worker.parent == p.pid })
	})
}

func (r Reading) hasWorkerYoungerThan(master process, age time.Duration) bool {
	return slices.ContainsFunc(r.nginx, func(p process) bool { return p.parent == master.pid && p.age <= age })
}

// errorsOf returns the emergencies of a master process that may be about a reload. Those of workers are not: in a container,
// each new one may complain about io_setup().
func (r Reading) errorsOf(master process) (errors []entry) {
	for _, e := range r.entries {
		if e.PID != master.pid || !nginxEmergency.MatchString(e.Message) || !serviceName.MatchString(e.From) {
			continue
		}
		if !reopenFailure.MatchString(e.Message) || r.follows(e, e.From, time.Time{}, "reload") {
			errors = append(errors, e)
		}
	}
	return errors
}

// Emergencies returns the first one that each other program has logged after its reload. They prove nothing: HAProxy logs one for every
// backend without a server.
func (r Reading) Emergencies() (all []host.LoggedLine) {
	judged := map[string]bool{}
	for _, e := range r.entries {
		if judged[e.From] || !e.isEmergency() || nginxEmergency.MatchString(e.Message) || !serviceName.MatchString(e.From) {
			continue
		}
		if r.follows(e, e.From, r.began, "reload") {
			judged[e.From] = true
			all = append(all, host.LoggedLine{Unit: e.From, Line: e.Message})
		}
	}
	return all
}
