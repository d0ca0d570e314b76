package hosttest

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// ParseSteps reads steps of a test, such as "drain!/enable dump:x=y", which are separated by blanks:
//
//	NAME       a step; its check is "is NAME" if it has one
//	?          it has a check
//	!          it has an action, which makes its check hold
//	-          it has an action that fails
//	~          it has an action that changes nothing
//	#          it has an action during which the host vanishes
//	%          it has an action during which the connection is lost
//	&          it has an action that isn't begun, because another deploy is at work
//	@          it has an action during which the host reboots
//	^          it has an action after which nobody can log in
//	=          it has an action that also ends the open connection
//	$          it has an action that breaks a unit
//	+          it has an action that repairs all units
//	/          it has an undo
//	<          it sends the host back
//	*          it is taken always
//	>          its commands run on the deployer
//	GUARD:     comes first: its guard is "is GUARD"
func ParseSteps(text string) []nodemap.Step {
	var all []nodemap.Step
	is := func(name string) *nodemap.Check {
		return &nodemap.Check{Name: name, Run: nodemap.Command{Words: []string{"is", name}}}
	}
	for word := range strings.FieldsSeq(text) {
		guard, rest, guarded := strings.Cut(word, ":")
		if !guarded {
			rest = word
		}
		name := strings.TrimRight(rest, "?!-~#%&@^=$+/<*>")
		s := nodemap.Step{Name: name}
		if guarded {
			s.When = is(guard)
		}
		for _, mark := range rest[len(name):] {
			switch mark {
			case '?':
				s.Check = is(name)
			case '!':
				s.Run = nodemap.Command{Words: []string{"do", name}}
			case '-':
				s.Run = nodemap.Command{Words: []string{"fail"}}
			case '~':
				s.Run = nodemap.Command{Words: []string{"nothing"}}
			case '#':
				s.Run = nodemap.Command{Words: []string{"vanish"}}
			case '&':
				s.Run = nodemap.Command{Words: []string{"yield"}}
			case '%':
				s.Run = nodemap.Command{Words: []string{"lose"}}
			case '^':
				s.Run = nodemap.Command{Words: []string{"lock out"}}
			case '=':
				s.Run = nodemap.Command{Words: []string{"cut off"}}
			case '$':
				s.Run = nodemap.Command{Words: []string{"break"}}
			case '+':
				s.Run = nodemap.Command{Words: []string{"repair"}}
			case '@':
				s.Run = nodemap.Command{Words: []string{"reboot"}}
			case '/':
				s.Undo = nodemap.Command{Words: []string{"undo", name}}
			case '<':
				s.GoBack = true
			case '*':
				s.Always = true
			case '>':
				s.On = "deployer"
			}
		}
		all = append(all, s)
	}
	return all
}
