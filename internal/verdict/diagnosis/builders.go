package diagnosis

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var (
	// Nix's build hook (build-remote.cc) names a builder that it can't reach, and then the derivation for which it has no
	// other one. It tries no builder twice. The error that follows doesn't mention the builder.
	builderDown = regexp.MustCompile(`(?m)^cannot build on '([\w+.:/@%\[\]-]{1,200})['?]`)
	declined    = regexp.MustCompile(`(?m)^derivation: (\S+)\nrequired \(system, features\): \(([\w-]+), \[?([^\])\n]*)`)
	// buildersIgnored is the daemon's warning to a user who isn't in trusted-users (ClientSettings in daemon.cc). Lix capitalises it.
	buildersIgnored = regexp.MustCompile(`warning: [Ii]gnoring the (?:client|user)-specified setting 'builders'.*`)
	// noMachine is Nix's error when local builds are turned off or lack a feature, and no remote builder took the job.
	noMachine = regexp.MustCompile(`(?i)unable to start any build|Reason: (local builds are disabled|missing system features)`)
	// requiredFeatures finds the features that a derivation needs and those that this machine has.
	requiredFeatures = regexp.MustCompile(`(?s)(?:' with features|Required features:) \{([\w, -]{1,200})\}.*?(?:' with features|Available features:) \{([\w, -]*)\}`)
)

// WithDownBuilders puts the lines of Nix's log about unreachable or ignored builders in front of an error that they explain.
func WithDownBuilders(failure, log string) string {
	own := builderLine.ReplaceAllString(failure, "")
	if !noBuilder.MatchString(own) && !noMachine.MatchString(own) {
		return failure
	}
	var relevant []string
	if ignored := buildersIgnored.FindString(log); ignored != "" && !strings.Contains(failure, ignored) {
		relevant = append(relevant, ignored)
	}
	before := declined.Split(log, -1)
	for i, other := range declined.FindAllStringSubmatch(log, -1) {
		if !needsSameBuilder(own, log, other[2], strings.Split(other[3], ", ")) {
			continue
		}
		for line := range strings.SplitSeq(before[i], "\n") {
			if builderDown.MatchString(line) && !strings.Contains(failure, line) {
				relevant = append(relevant, line)
			}
		}
	}
	return strings.Join(append(lists.Union(relevant), failure), "\n")
}

// needsSameBuilder reports whether a builder with this platform and these features has what a failed build lacked.
func needsSameBuilder(failure, log, platform string, features []string) bool {
	if foreign := ForeignPlatform(failure); foreign != "" {
		return foreign == platform
	}
	if slices.ContainsFunc(missingFeatures(failure), func(feature string) bool { return !slices.Contains(features, feature) }) {
		return false
	}
	// An older Nix without local jobs ends the whole run at the first derivation that is declined, and doesn't name it.
	return !strings.Contains(failure, ".drv") || slices.ContainsFunc(declined.FindAllStringSubmatch(log, -1), func(m []string) bool {
		return strings.Contains(failure, m[1]) && m[2] == platform
	})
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
	platform, features := ForeignPlatform(own), strings.Join(missingFeatures(own), ", ")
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
func missingFeatures(reason string) []string {
	m := requiredFeatures.FindStringSubmatch(reason)
	if m == nil {
		return nil
	}
	return lists.Without(strings.Split(m[1], ", "), strings.Split(m[2], ", "))
}

// DiskFull reports whether Nix or a builder ran out of disk space.
func DiskFull(reason string) bool { return strings.Contains(reason, "No space left on device") }
