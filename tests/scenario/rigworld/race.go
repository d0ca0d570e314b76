//go:build race

package rigworld

// raceDetector is whether the tests were compiled with -race.
const raceDetector = true
