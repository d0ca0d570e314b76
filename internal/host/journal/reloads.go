package journal

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// A reload of nginx is a signal, so systemd reports success whatever nginx makes of it. If nginx can use the new settings, its master
// process starts new workers. Otherwise it logs [emerg], wherever its settings say, and keeps the old ones; see ngx_master_process_cycle.

var (
	// nginxEmergency matches nginx's own format, which has the ids of the process and the thread.
	nginxEmergency = regexp.MustCompile(`\[emerg\] \d+#\d+: `)
	// reopenFailure matches what nginx also logs when logrotate asks it to open its logs again.
	reopenFailure = regexp.MustCompile(`#\d+: (open|chown|chmod|stat)\(`)
)

const (
	// clockError is how far apart the times of a reload and of a process may be, although both happened at once.
	clockError = 200 * time.Millisecond
	// WorkersTime is how long nginx gets to start its new workers. Large settings take seconds to read.
	WorkersTime = 30 * time.Second
)

// RefusedReloads returns the services whose nginx has started no worker since its last reload, each with its reason if the journal has one.
// isFinal is false while one of them may yet start some.
func (r Reading) RefusedReloads() (refused []host.LoggedLine, isFinal bool) {
	isFinal = true
	for _, service := range slices.Sorted(maps.Keys(r.nginx)) {
		for master, youngest := range youngestWorkers(r.nginx[service]) {
			errors := r.errorsOf(master)
			began := r.lastReload(service, master, errors)
			age := r.now.Sub(began)
			if began.IsZero() || youngest <= age+clockError {
				continue
			}
			reason, hasGivenUp := reasonAmong(errors, began)
			isFinal = isFinal && (hasGivenUp || age >= WorkersTime)
			refused = append(refused, host.LoggedLine{Unit: service, Line: reason})
		}
	}
	return refused, isFinal
}

// youngestWorkers has the age of each master's youngest worker, by the master's id.
func youngestWorkers(all []process) map[int]time.Duration {
	youngest := map[int]time.Duration{}
	for _, worker := range all {
		hasMaster := slices.ContainsFunc(all, func(p process) bool { return p.pid == worker.parent })
		if age, isKnown := youngest[worker.parent]; hasMaster && (!isKnown || worker.age < age) {
			youngest[worker.parent] = worker.age
		}
	}
	return youngest
}

// lastReload returns when the last reload of a master began in the time of the reading; zero if there was none.
func (r Reading) lastReload(service string, master int, errors []entry) (began time.Time) {
	later := func(at time.Time) {
		if at.After(began) {
			began = at
		}
	}
	unit := r.services[service]
	reload, _ := unit.LastReload()
	// The reload of a service that runs nginx beside its main program may not concern nginx. One that has failed is judged as such.
	reloadsMaster := unit.Number("MainPID") == int64(master) || strings.Contains(unit["ExecReload"], "-s reload")
	if reloadsMaster && reload.HasSucceeded {
		if !reload.Began.Before(r.began) { // systemd forgets this time when it reads its units again
			later(reload.Began)
		}
		for _, e := range r.entries {
			if e.beginsReload() && e.About == service {
				later(e.at())
			}
		}
	}
	// If a script has sent the signal without systemd, only an error shows that there was a reload.
	for _, e := range errors {
		if !reopenFailure.MatchString(e.Message) && !r.follows(e, service, time.Time{}, "reload") {
			later(e.at())
		}
	}
	return began
}

func (e entry) beginsReload() bool { return e.bySystemd() && e.Job == "reload" && e.Result == "" }

// errorsOf returns the emergencies of a master process. Those of workers don't concern a reload: in a container,
// each new one may complain about io_setup().
func (r Reading) errorsOf(master int) []entry {
	return slices.DeleteFunc(slices.Clone(r.entries), func(e entry) bool { return e.PID != master || !nginxEmergency.MatchString(e.Message) })
}

// reasonAmong returns the error that explains a reload, if there is one. nginx gives up after its first error, unless an address is in use;
// see ngx_open_listening_sockets. Its last line then doesn't name the address.
func reasonAmong(errors []entry, began time.Time) (reason string, hasGivenUp bool) {
	for _, e := range errors {
		if !strings.HasSuffix(e.Message, "still could not bind()") || reason == "" {
			reason = e.Message
		}
		hasGivenUp = !strings.Contains(e.Message, "bind() to ")
	}
	if len(errors) == 0 || errors[len(errors)-1].at().Before(began) {
		return "", false
	}
	return reason, hasGivenUp
}

// Reloaded names the services that systemd has reloaded in this deploy, whoever has asked for that.
func (r Reading) Reloaded() []string {
	var services []string
	for _, e := range r.entries {
		if e.beginsReload() && !e.at().Before(r.began) && serviceName.MatchString(e.About) {
			services = append(services, e.About)
		}
	}
	for service := range r.nginx {
		if reload, _ := r.services[service].LastReload(); !reload.Began.Before(r.began) {
			services = append(services, service)
		}
	}
	return lists.Union(services)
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
