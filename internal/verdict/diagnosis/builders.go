package diagnosis

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var (
	// Nix's build hook (build-remote.cc) prints these two lines when it can't reach a builder and has no other one. The
	// error that follows doesn't mention the builder.
	builderDown    = regexp.MustCompile(`(?m)^cannot build on '([\w+.:/@%\[\]-]{1,200})['?]`)
	requiredSystem = regexp.MustCompile(`^required \(system, features\): \(([\w-]+),`)
	// buildersIgnored is the daemon's warning to a user who isn't in trusted-users (ClientSettings in daemon.cc).
	buildersIgnored = regexp.MustCompile(`warning: ignoring the (?:client|user)-specified setting 'builders'.*`)
	// noMachine is Nix's error when local builds are turned off or lack a feature, and no remote builder took the job.
	noMachine = regexp.MustCompile(`(?i)unable to start any build|Reason: (local builds are disabled|missing system features)`)
	// requiredFeatures finds the features that a derivation needs and those that this machine has.
	requiredFeatures = regexp.MustCompile(`(?s)(?:' with features|Required features:) \{([\w, -]{1,200})\}.*?(?:' with features|Available features:) \{([\w, -]*)\}`)
)

// WithDownBuilders puts the lines of Nix's log about unreachable or ignored builders in front of an error that they explain.
func WithDownBuilders(failure, log string) string {
	needed := noBuilder.FindStringSubmatch(builderLine.ReplaceAllString(failure, ""))
	if needed == nil && !noMachine.MatchString(failure) {
		return failure
	}
	var pending, relevant []string
	if ignored := buildersIgnored.FindString(log); ignored != "" && !strings.Contains(failure, ignored) {
		relevant = append(relevant, ignored)
	}
	for line := range strings.SplitSeq(log, "\n") {
		if builderDown.MatchString(line) && !strings.Contains(failure, line) {
			pending = append(pending, line)
		}
		if required := requiredSystem.FindStringSubmatch(line); required != nil {
			if needed == nil || required[1] == needed[1] {
				relevant = append(relevant, pending...)
			}
			pending = nil
		}
	}
	slices.Sort(relevant)
	return strings.Join(append(slices.Compact(relevant), failure), "\n")
}

// Builders returns the cause of a failed evaluation or build if Nix had no machine to build on, or a binary cache was
// down; otherwise the zero value.
func Builders(v verdict.Verdict, reason string) cause.Cause {
	if v != verdict.EvalFailed && v != verdict.BuildFailed {
		return cause.Cause{}
	}
	own := builderLine.ReplaceAllString(reason, "")
	if cache := failedCache(own); cache != "" {
		return cause.Cause{Kind: cause.CacheDown, Subject: cache}
	}
	if !noBuilder.MatchString(own) && !noMachine.MatchString(own) {
		return cause.Cause{}
	}
	// Our own errors put what was being done in front of Nix's first line.
	down := builderDown.FindStringSubmatch(strings.Replace(own, ": cannot build on '", "\ncannot build on '", 1))
	platform, features := ForeignPlatform(own), missingFeatures(own)
	switch {
	case buildersIgnored.MatchString(own):
		return cause.Cause{Kind: cause.BuildersIgnored}
	case down != nil:
		return cause.Cause{Kind: cause.BuilderDown, Subject: down[1]}
	case platform != "" && v == verdict.EvalFailed:
		return cause.Cause{Kind: cause.ForeignImport, Subject: platform}
	case platform != "":
		return cause.Cause{Kind: cause.NoBuilder, Subject: platform}
	case features != "":
		return cause.Cause{Kind: cause.MissingFeature, Subject: features}
	}
	return cause.Cause{}
}

// missingFeatures lists the system features that Nix needed and didn't have.
func missingFeatures(reason string) string {
	m := requiredFeatures.FindStringSubmatch(reason)
	if m == nil {
		return ""
	}
	available := strings.Split(m[2], ", ")
	missing := slices.DeleteFunc(strings.Split(m[1], ", "), func(feature string) bool { return slices.Contains(available, feature) })
	return strings.Join(missing, ", ")
}

// DiskFull reports whether Nix or a builder ran out of disk space.
func DiskFull(reason string) bool { return strings.Contains(reason, "No space left on device") }
