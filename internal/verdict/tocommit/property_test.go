package tocommit

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// story is a random history of a fleet.
type story struct {
	*fleet
	random *rand.Rand
	// commits has the systems that each commit builds, by host.
	commits []map[*machine]string
	systems int
	log     []string
}

func (s *story) String() string { return strings.Join(s.log, "\n") }

func nameOfCommit(i int) string { return fmt.Sprintf("c%03dc", i) }

func (s *story) chance(percent int) bool { return s.random.IntN(100) < percent }

func (s *story) newSystem(m *machine) string {
	s.systems++
	return fmt.Sprint(m.name, s.systems)
}

// edit returns the systems of the newest commit, with changes to some hosts.
func (s *story) edit() map[*machine]string {
	systems := map[*machine]string{}
	for _, m := range s.hosts {
		if len(s.commits) == 0 || s.chance(50) {
			systems[m] = s.newSystem(m)
		} else {
			systems[m] = s.commits[len(s.commits)-1][m]
		}
	}
	return systems
}

// run deploys systems. With trouble, it leaves out some hosts and fails on others.
func (s *story) run(commit string, systems map[*machine]string, trouble bool) {
	var visits []visit
	for _, m := range s.hosts {
		v := visit{machine: m, system: systems[m]}
		if trouble && s.chance(20) {
			continue
		}
		if trouble && s.chance(25) {
			v.ending = ending(1 + s.random.IntN(3))
		}
		visits = append(visits, v)
		s.log = append(s.log, fmt.Sprintf("commit %q: %s ends as %d", commit, v.system, v.ending))
	}
	s.deploy(commit, visits...)
}

func (s *story) commit(systems map[*machine]string, trouble bool) {
	s.commits = append(s.commits, systems)
	s.run(nameOfCommit(len(s.commits)-1), systems, trouble)
}

// step does one thing that a team does.
func (s *story) step(trouble bool) {
	s.now = s.now.Add(time.Duration(10+s.random.IntN(600)) * time.Second)
	s.deployer = []string{"ci", "laptop"}[s.random.IntN(2)]
	m := s.hosts[s.random.IntN(len(s.hosts))]
	generation := m.Generations[s.random.IntN(len(m.Generations))]
	isNewest := generation.Number == m.Generations[len(m.Generations)-1].Number
	say := func(what string) { s.log = append(s.log, m.name+": "+what) }
	switch choice := s.random.IntN(100); {
	case choice < 45 || len(s.commits) == 0:
		s.commit(s.edit(), trouble)
	case choice < 52: // a revert
		s.commit(s.commits[s.random.IntN(len(s.commits))], trouble)
	case choice < 59:
		s.run("", s.edit(), trouble)
	case choice < 70 && generation.System != m.Running:
		say("rollback to " + generation.System)
		s.rollBack(m, generation)
	case !trouble:
	case choice < 78: // a retry, or an older commit again
		i := max(0, len(s.commits)-1-s.random.IntN(3))
		s.run(nameOfCommit(i), s.commits[i], trouble)
	case choice < 84:
		m.install(s.newSystem(m), s.now)
		say("another tool installs " + m.Running)
	case choice < 88 && generation.Number < m.Generation && s.isLastChangeOurs(m):
		say("another tool rolls back to " + generation.System)
		m.switchTo(generation)
	case choice < 95 && !isNewest:
		say("deleting " + generation.System)
		m.deleteGenerations(generation.System)
	case choice >= 95:
		say("cutting the history")
		m.cutHistory(2 + s.random.IntN(6))
	}
}

// isLastChangeOurs keeps other tools from leaving a system and returning to it between two of our changes, which leaves no trace.
func (s *story) isLastChangeOurs(m *machine) bool {
	return len(m.Changes) > 0 && m.Changes[len(m.Changes)-1].Generation == m.Generation
}

func tell(seed, number uint64, trouble bool) *story {
	s := &story{fleet: newFleet("a", "b", "c"), random: rand.New(rand.NewPCG(seed, number))}
	for range 3 + s.random.IntN(16) {
		s.step(trouble)
	}
	return s
}

func TestEachHostGetsWhatItHadOrIsRefused(t *testing.T) {
	t.Parallel()
	seed := tooltest.Seed(t)
	answers := map[Obstacle]int{}
	for number := range tooltest.Cases(4000) {
		s := tell(seed, number, true)
		records := s.records()
		for i, systems := range s.commits {
			name := nameOfCommit(i)
			commit := Survey(name, records)
			for j, m := range s.hosts {
				target := records[j].At(commit)
				answers[target.Obstacle]++
				if target.Obstacle != 0 {
					continue
				}
				isOwn := target.System == systems[m]
				ranThen := slices.Contains(m.had[name], target.System)
				hasGeneration := slices.ContainsFunc(m.Generations, func(g host.Generation) bool { return g.Number == target.Generation && g.System == target.System })
				if !hasGeneration || (!isOwn && !ranThen) {
					t.Fatalf("story %d: at %s, %s had %v, and the commit builds %s; got %+v after\n%s", number, name, m.name, m.had[name], systems[m], target, s)
				}
			}
		}
	}
	for _, obstacle := range []Obstacle{0, NotRecorded, Gone, Bad, BeyondRecords, OtherTool, Unsettled, Overlap, Repeated} {
		if answers[obstacle] == 0 {
			t.Errorf("no story has the answer %d", obstacle)
		}
	}
}

// Refusing everything would pass the test above.
func TestNoHostIsRefusedAfterGoodDeploys(t *testing.T) {
	t.Parallel()
	seed := tooltest.Seed(t)
	for number := range tooltest.Cases(1000) {
		s := tell(seed, number, false)
		records := s.records()
		for i := range s.commits {
			name := nameOfCommit(i)
			commit := Survey(name, records)
			if commit.Hash == "" { // it has changed no host
				continue
			}
			for j, m := range s.hosts {
				if target := records[j].At(commit); target.Obstacle != 0 || target.System != m.own[name][0] {
					t.Fatalf("story %d: at %s, %s had %v; got %+v after\n%s", number, name, m.name, m.own[name], target, s)
				}
			}
		}
	}
}
