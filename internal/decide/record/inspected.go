package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Inspected is what the wanted system says about itself, where the host has answered before that was built.
type Inspected struct{ System host.System }

func (e Inspected) update(k *job.Known)  { k.System = e.System }
func (Inspected) assess(*Record) finding { return finding{} }
