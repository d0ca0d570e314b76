package remote

// trace shows a script. Its input and its answer can be secrets, so they stay out.
func (r *Runner) trace(doing, text string) {
	if r.settings.Trace != nil {
		r.settings.Trace("sh", "# "+doing+"\n"+text)
	}
}
