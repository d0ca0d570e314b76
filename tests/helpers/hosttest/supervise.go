package hosttest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// supervise is start.sh and follow.sh.
func (m *Node) supervise(ctx context.Context, vars Vars, output io.Writer) error {
	id, name := strings.TrimPrefix(vars["dir"], "/run/deploy-ssh/"), vars["name"]
	_, starts := vars["run_script"]
	call := map[string]string{"test": "test", "boot": "finalize", "dry-activate": "dry"}[name]
	if !starts {
		call = "follow " + name
	} else if vars.is("accepts") {
		call = "accept " + call
	}
	var f factLines
	var r *supervisedRun
	var replaced string
	err := m.exchange(ctx, call, func() error {
		if starts && name != "dry-activate" && m.runOf(id, name) == nil {
			if err := m.takeHold(); err != nil {
				return err
			}
		}
		if starts {
			m.site.aside(m.Name, "  "+runInWords(vars))
			replaced = m.SystemProfile
			f.WriteString(m.StartRun(m, vars))
		}
		r = m.runOf(id, name)
		return nil
	})
	if err == nil && r != nil {
		err = m.follow(ctx, r, vars, output)
	}
	if err != nil {
		return err
	}
	seen := -1
	m.Update(func() {
		if m.Disconnected {
			err = errors.New("gone")
			return
		}
		if r != nil && r.over() {
			f.sayIf(name == "test" && (r.status == "0" || r.status == "4") && m.Running == r.toplevel, "steady", "yes")
			if r.read = r.read || !vars.is("attached"); name == "boot" && r.status == "0" {
				if m.removeOldRuns(id); m.prelude.is("hold_ends") {
					m.releaseHold()
				}
			}
		}
		if f.say("observation", "follows"); name == "test" {
			f.WriteString("units-compared yes\nunit-before app.service LoadState=loaded ActiveState=active\n")
			m.sayDown(&f)
			m.Docker.activate(&f, m.Running)
		}
		f.sayIf(name == "boot" && replaced != "", "trial", "replaced "+replaced)
		f.WriteString(m.Observation(vars["to_boot"], false))
		seen = m.shows()
	})
	if err == nil {
		m.delivered(ctx, seen)
		_, err = io.WriteString(output, f.String())
	}
	return err
}

// follow passes on the log of a run and its end, and waits until services are steady.
func (m *Node) follow(ctx context.Context, r *supervisedRun, vars Vars, output io.Writer) error {
	offset, deadline, began := vars.number("offset"), vars.seconds("deadline"), time.Now()
	say, listed := "unit "+vars["unit"]+"\n", time.Duration(0)
	for {
		var dead, over bool
		wait := 20 * time.Second
		m.Update(func() {
			m.renewHold()
			if dead, over = m.Disconnected, true; len(r.log) > offset {
				say, offset = say+fmt.Sprintf("log %d\n%s", len(r.log)-offset, r.log[offset:]), len(r.log)
			}
			switch {
			case r.over():
				say += r.result
			case deadline > 0 && time.Since(began) >= deadline:
				say += "still-running yes\n"
			default:
				if say, over = say+"alive yes\n", false; len(m.agenda) > 0 {
					wait = min(wait, time.Until(m.agenda[0].at)+m.Latency)
				}
			}
		})
		if dead {
			return errGone
		}
		if since := time.Since(began); !over && since >= listed+10*time.Minute {
			say, listed = say+fmt.Sprintf("waiting %d\njob start app.service\nalive yes\n", since/time.Second), since
		}
		if over && r.name == "test" && m.Settles {
			if vars.is("hurry") && r.status == "0" {
				say += "steady yes\n"
			}
			say, wait = say+"settling yes\n", time.Duration(vars.number("settle"))*time.Millisecond
		} else if over {
			wait = 0
		}
		if _, err := io.WriteString(output, say); err != nil {
			return err
		}
		if err := passTime(ctx, wait); err != nil || over {
			return err
		}
		say = ""
	}
}

// runInWords has the variables of a run that decide what it does.
func runInWords(session Vars) string {
	vars := inputsOf(session["run_script"])
	vars["again"], vars["limit"], vars["back"] = session["again"], session["limit"], session["old"]
	back := inputsOf(session["back_script"])
	for name, value := range map[string]string{"stamp": vars["stamp"], "restore": back["restore"], "early": session["early_unit"]} {
		vars[name] = strconv.Itoa(min(len(value), 1))
	}
	words := vars["toplevel"]
	for name := range strings.FieldsSeq("again back confirm early fresh generation install limit no_check restore retracts rollback stamp surplus") {
		if value := vars[name]; value != "" && value != "0" {
			words += " " + name + "=" + value
		}
	}
	return words
}
