package hosttest

import (
	"slices"
	"strings"
)

// saw notes a call.
func (s *Site) saw(name, call string) {
	if s.aside(name, call); call == "" || call == "dismiss" || call == "rebooted" {
		return
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.Calls = append(s.Calls, name+" "+call)
}

// aside notes something that is not among the calls that tests compare.
func (s *Site) aside(name, text string) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if text != "" {
		s.NodeCalls[name] = append(s.NodeCalls[name], text)
	}
}

// CallsOf are the calls of one node in the last verb, with its logins.
func (s *Site) CallsOf(name string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(s.NodeCalls[name]), func(call string) bool {
		return call[0] == ' ' || call == "connect" || call == "dismiss" || call == "rebooted" || call == "reopen"
	}), " ")
}

// HasCall tells whether a call was seen, "NODE CALL".
func (s *Site) HasCall(call string) bool {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return slices.Contains(s.Calls, call)
}

// NotableCalls are the calls of a run without those that every deploy has.
func (s *Site) NotableCalls() string {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	calls := slices.DeleteFunc(slices.Clone(s.Calls), func(call string) bool {
		_, what, _ := strings.Cut(call, " ")
		return slices.Contains([]string{"connect", "probe", "accept", "doubt", "login", "reopen"}, what)
	})
	return strings.ReplaceAll(strings.Join(calls, ", "), "accept finalize", "finalize")
}
