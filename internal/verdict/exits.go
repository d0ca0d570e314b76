package verdict

// Exit is an exit code of the program and what it means.
type Exit struct {
	Code    int
	Meaning string
}

// Exits returns all exit codes in ascending order. Help, man pages and the
// reference are printed from it. The caller owns the slice.
func Exits() []Exit {
	return []Exit{
		{ExitGood, "every node reached the goal that was asked for, or was skipped as offline"},
		{ExitFailed, "a node failed"},
		{ExitUsage, "usage, map or settings error; no host was changed"},
		{ExitUnknown, "no node failed, but the result of one is unknown"},
		{ExitDegraded, "a node is degraded because units have failed, and no node has a worse result"},
		{ExitDrift, "only from status: a host is out of date"},
		{ExitChanges, "only from plan --detailed-exitcode: no node would fail, and there are changes to deploy"},
		{ExitBroken, "only from status: all hosts have answered, and one is broken; with --detailed-exitcode, also if a service has just crashed"},
		{ExitReboot, "only from status --detailed-exitcode: a host waits for a reboot, and none is broken or out of date"},
		{ExitInterrupted, "interrupted"},
	}
}
