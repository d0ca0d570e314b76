package closure

import (
	"cmp"
	"slices"
)

const (
	// These are Nix's defaults for max-substitution-jobs and http-connections. A lower value is the owner's wish.
	nixJobs        = 16
	nixConnections = 25
	// maxJobs is far above Nix's default, because fetching a small path takes little but round trips.
	maxJobs = 64

	// memoryShare says which part of a host's free memory a copy may take.
	memoryShare = 5
	// assumedMemory stands for the free memory of a host that doesn't tell.
	assumedMemory = 4 << 30
	// jobCost is the memory of a job that waits, or that fetches a small path.
	jobCost = 768 << 10
	// xzWindow is the dictionary of xz's default level, which public caches use.
	xzWindow = 8 << 20
	// largeJobCost is about the memory of a job that fetches a large path from such a cache.
	largeJobCost = 12 << 20
	// leastBuffer is the download buffer of those versions of Nix that have no setting for it.
	leastBuffer = 1 << 20
)

// capacity is what a host says about its means. A field is 0 if it is unknown or has no limit.
type capacity struct {
	// FreeMemory is in bytes.
	FreeMemory int64
	// Jobs, Connections and Buffer are Nix's max-substitution-jobs, http-connections and download-buffer-size.
	Jobs, Connections, Buffer int64
}

// downloadLimits bound one command that fetches paths.
type downloadLimits struct {
	// Jobs, Connections and Buffer are as in [capacity]. Buffer is 0 for a Nix that lacks the setting.
	Jobs, Connections, Buffer int64
}

// ForCaches returns the limits for fetching paths of these sizes. Only the number of jobs bounds the memory, so it allows for
// the largest paths coming at once.
func (c capacity) ForCaches(sizes []int64) downloadLimits {
	l := downloadLimits{Jobs: min(max(c.budget()/2/jobCost, nixJobs), c.allowedJobs()), Buffer: c.buffer()}
	l.Connections = max(l.Jobs, nixConnections)
	if isLowered(c.Connections, nixConnections) {
		l.Connections = c.Connections
	}
	var jobs, used int64
	for _, size := range slices.Backward(slices.Sorted(slices.Values(sizes))) {
		used += jobCost + unpackCost(size, xzWindow, l.Buffer)
		if used > c.budget() {
			l.Jobs = min(l.Jobs, max(jobs, 1))
			break
		}
		jobs++
	}
	return l
}

func isLowered(setting, standard int64) bool { return 0 < setting && setting < standard }

// allowedJobs is how many downloads at once the host's owner allows.
func (c capacity) allowedJobs() int64 {
	jobs := int64(maxJobs)
	if isLowered(c.Jobs, nixJobs) {
		jobs = c.Jobs
	}
	if isLowered(c.Connections, nixConnections) {
		jobs = min(jobs, c.Connections)
	}
	return jobs
}

// budget is how much memory the downloads may take: a share of what is free, and no more than the owner's limits imply.
func (c capacity) budget() int64 {
	budget := c.Free() / memoryShare
	if jobs := c.allowedJobs(); jobs < maxJobs {
		return min(budget, jobs*largeJobCost)
	}
	return budget
}

// Ample reports whether the host can afford a large download in every job.
func (c capacity) Ample() bool { return c.budget() >= maxJobs*largeJobCost }

// Free is the host's free memory, or an ample amount if that is unknown.
func (c capacity) Free() int64 { return cmp.Or(c.FreeMemory, assumedMemory) }

// buffer is how much of a download may wait in memory for the disk. Some versions of Nix allow 64 MiB for each.
func (c capacity) buffer() int64 {
	return min(c.Buffer, max(c.budget()/maxJobs/8, leastBuffer))
}

// unpackCost estimates the memory that Nix needs for an archive: the decompressor's window, the buffer that it empties, and
// the one that fills meanwhile, which grows by doubling.
func unpackCost(size, window, buffer int64) int64 {
	return min(size, window) + min(size, 3*max(buffer, leastBuffer))
}
