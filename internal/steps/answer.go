package steps

import "github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"

// Answer is what a check found.
type Answer struct {
	// Holds is whether it is as the check wants.
	Holds bool
	// Saw is what was found, on one line, such as "inactive" or "exit status 1: no such pool".
	Saw string
	// Differs compares the value of a fact with what is wanted.
	Differs []match.Difference
	// Missing is set if what the check is about doesn't exist.
	Missing bool
	// Err names the check and says why it has no answer: the host lacks a program, it took too long, or
	// what came back is not an answer. Holds is false then.
	Err error
	// With an Err, Ran says that the check did run, as one that took too long has, and LacksProgram that it found no program to run.
	Ran, LacksProgram bool
}

// OtherContent is how a file differs whose digest does.
const OtherContent = "another content"
