// Package releases tests the two promises to users of earlier releases: what they wrote against one keeps working, and
// what it stored still opens. Each folder in testdata is named after the commit of a release, and commits.txt has their numbers.
// surface.txt lists what people can write against, below the release that has introduced it.
// Since 0.10.0, a folder also has the fingerprints that OpenTofu keeps in its state for the nodes of fingerprints.nix.
//
// TestTakingOver runs the oldest and the newest release, and with -all-releases also those in between.
//
// To add a release, at its commit:
//
//	make test-releases
//	RIG=required TEST_TIER=all go test ./tests/releases -record COMMIT
//
// Then add it to commits.txt, and put the next number in VERSION, cli.Version and a new heading of the changelog.
//
// When a change turns out to have broken a setup that worked, add that setup to TestWhatWorkedBefore. This shows that it did work:
//
//	RIG=required go test ./tests/releases -run TestWhatWorkedBefore -release COMMIT
package releases
