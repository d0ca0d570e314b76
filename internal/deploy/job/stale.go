package job

// RestartsStale reports whether the deploy restarts the services that it finds stale. A reboot makes that unnecessary.
func (p *Plan) RestartsStale() bool {
	return p.Settings.RestartsStale() && p.Goal.Activates() && p.Reboot == "" && !p.Node.NoSystem
}

// StaleDue reports whether the probe has already found services to restart.
func (p *Plan) StaleDue() bool { return p.RestartsStale() && len(p.Host.Stale.Restartable()) > 0 }
