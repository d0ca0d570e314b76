package systemd

import "testing"

func TestRunningTimerJobs(t *testing.T) {
	for properties, isRunning := range map[string]bool{
		"ActiveState=activating\nSubState=start":               true,
		"ActiveState=activating\nSubState=start-pre":           true,
		"ActiveState=active\nSubState=running":                 true,
		"ActiveState=active\nSubState=exited":                  false,
		"ActiveState=inactive\nSubState=dead":                  false,
		"ActiveState=failed\nSubState=failed":                  false,
		"ActiveState=activating\nSubState=auto-restart":        false,
		"ActiveState=active\nSubState=running\nRestart=always": false,
	} {
		if got := Parse("Id=a.service\nTriggeredBy=a.timer\n" + properties).RunningTimerJobs(); (len(got) == 1) != isRunning {
			t.Errorf("%q: got %q", properties, got)
		}
	}
}
