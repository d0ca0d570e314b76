package question

import "testing"

// A check whose program is missing must not hold by the status of a later command.
func TestMissingProgram(t *testing.T) {
	for words, missing := range map[string]bool{
		"sh: 1: zpool: not found":              true, // dash
		"sh: line 1: zpool: command not found": true, // bash
		"sh: zpool: command not found":         true, // bash 3.2, on a Mac
		"ssh: tank: not found":                 false,
	} {
		if err := died(0, words); (err != nil) != missing {
			t.Errorf("%q: %v", words, err)
		}
	}
}
