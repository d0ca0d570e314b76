// Package releases tests that whatever a release has stored still opens. Each folder in testdata is named after the commit
// of a release, and commits.txt has their numbers.
// Since 0.10.0, a folder also has the fingerprints that OpenTofu keeps in its state for the nodes of fingerprints.nix.
//
// TestTakingOver runs the oldest and the newest release, and with -all-releases also those in between.
//
// To add a release, at its commit:
//
//	make test-releases
//	RIG=required TEST_TIER=all go test ./tests/releases -run 'TakingOver|Fingerprints' -record COMMIT
//
// Then add it to commits.txt, and put the next number in VERSION, cli.Version and a new heading of the changelog.
package releases
