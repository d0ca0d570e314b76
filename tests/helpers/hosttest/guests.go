package hosttest

import (
	"fmt"
	"slices"
	"time"
)

// Docker is a machine's engine, with one container, "shop". The zero value is a machine without Docker.
type Docker struct {
	// Shop is "running", "stopped" or "removed".
	Shop string
	// HasPolicy gives it the restart policy always, and StartsAfter is how long it then takes to start at boot; 0 if it fails to.
	HasPolicy   bool
	StartsAfter time.Duration
	// RestartsIn has the systems whose next activation restarts Docker, which stops the container.
	RestartsIn []string
	// Restarted is called after such a restart; may be nil.
	Restarted func()
	// CrashesAfter is how long each start lasts, if the container is in a crash loop.
	CrashesAfter time.Duration
	// Record is the line of the machine's record of lost containers.
	Record string
	// Listings counts how often it was asked for its containers.
	Listings int
	// Listed is called at each of those times; may be nil.
	Listed func()
	starts int
	// startedAt is when Docker has last restarted.
	startedAt time.Time
}

// list is list_guests.
func (d *Docker) list() []string {
	if d.Shop == "" {
		return nil
	}
	lines := []string{"has docker.service", fmt.Sprint("runs invocation:docker.service ", d.starts), "docker-root /var/lib/docker/containers"}
	members, restarts := "", 0
	if d.HasPolicy {
		members = `,"RestartPolicy":{"Name":"always"}`
	}
	if d.CrashesAfter > 0 {
		restarts = int(time.Since(d.startedAt) / d.CrashesAfter)
		lastStart := d.startedAt.Add(time.Duration(restarts) * d.CrashesAfter)
		members += fmt.Sprintf(`,"RestartCount":%d,"StartedAt":%q`, restarts, lastStart.Format(time.RFC3339))
		lines = append(lines, fmt.Sprint("time ", time.Now().Unix()))
	}
	if d.Shop != "removed" {
		lines = append(lines, `docker aa {"Name":"/shop"`+members+`}`)
	}
	if d.Shop == "running" {
		lines = append(lines, fmt.Sprintf("runs invocation:docker-aa.scope %d-%d", d.starts, restarts))
	}
	return lines
}

// activate is what an activation does to Docker, and what say_guests prints afterwards.
func (d *Docker) activate(f *factLines, toplevel string) {
	if !slices.Contains(d.RestartsIn, toplevel) {
		return
	}
	d.RestartsIn = slices.DeleteFunc(d.RestartsIn, func(system string) bool { return system == toplevel })
	before, wasRunning := d.list(), d.Shop == "running"
	d.starts++
	d.startedAt = time.Now()
	if wasRunning {
		d.Shop = "stopped"
		f.say("guest-before", before...)
		f.say("guest", d.list()...)
	}
	if d.Restarted != nil {
		d.Restarted()
	}
}

// rebootDocker stops the container.
func (m *Machine) rebootDocker() {
	d := &m.Docker
	d.starts++
	d.startedAt = time.Now()
	if d.Shop != "running" {
		return
	}
	d.Shop = "stopped"
	if d.StartsAfter > 0 {
		m.After(m.RebootTime+d.StartsAfter, func() { d.Shop = "running" })
	}
}
