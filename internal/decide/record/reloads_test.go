package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestAdviceAfterAFailedReload(t *testing.T) {
	reloadFails := func(w *world) {
		w.now.Units, w.now.Compared = host.Units{{Name: "dbus.service", Load: "loaded", Active: "active", ReloadFailed: true}}, true
	}
	newKernel := func(w *world) { w.now.NeedsReboot = []string{"kernel"} }
	situations{
		"only a reload":               {probe, in(job.Copy), activate(reloadFails), is(verdict.Degraded), omits("--reboot")},
		"with a new kernel":           {probe, in(job.Copy), activate(reloadFails, appFails, newKernel), is(verdict.Degraded), omits("--reboot")},
		"no reload, and a new kernel": {probe, in(job.Copy), activate(appFails, newKernel), is(verdict.Degraded), says("--reboot")},
		"and a unit too":              {probe, in(job.Copy), activate(reloadFails, appFails), is(verdict.Degraded), omits("--reboot")},
	}.run(t)
}
