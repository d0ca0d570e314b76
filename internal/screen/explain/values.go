package explain

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// Values returns a node's settings as explain shows them, by their names in a map. Each is a string or a list of strings.
func Values(n nodemap.Node, m nodemap.Map) map[string]any {
	all := map[string]any{"recipients": m.Recipients}
	for prefix, settings := range map[string]Settings{"": ownSettings(n, m), "deploy.": deploySettings(n, nodemap.Deploy{}), "rollout.": rolloutSettings(m, Flags{})} {
		for name, s := range settings {
			if name = prefix + name; slices.Contains([]string{"user", "key", "hostKey", "options"}, name) {
				name = "ssh." + name
			}
			// For a few settings, the default means something else than the same value in a map.
			hasOwnDefault := strings.HasPrefix(s.Origin+rescueNote(s), nodemap.OriginBuiltIn+"; ")
			switch list, _ := s.Value.([]string); {
			case len(list) > 0:
				all[name] = list
			case text(s.Value) == "-":
			case hasOwnDefault:
				all[name] = text(s.Value) + " (the default)"
			default:
				all[name] = text(s.Value)
			}
		}
	}
	return all
}
