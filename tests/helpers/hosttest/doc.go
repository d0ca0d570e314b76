// Package hosttest simulates hosts in memory, for tests of whole deploys.
//
// A [Site] has the nodes of a test, and each [Node] is a connection to a [Machine]. A machine answers the program's real
// scripts, which it knows by name, and panics on any other. Give it a [Flaw], [Quirks] or a [Fault] to make a deploy go wrong.
// [Site.Check] then compares all that the results say with what has really happened.
//
// Calls take time, so use a site inside [testing/synctest.Test]. internal/deploy/simulated_test.go shows how to deploy to one.
package hosttest
