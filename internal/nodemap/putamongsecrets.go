package nodemap

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// PutAmongSecrets describes a step that can never succeed, because it puts a plain file into the folder of secrets; nil
// if the node has none. Hosts report no unsalted digest of a file there, so the step's check would always fail.
func (n Node) PutAmongSecrets() error {
	for _, step := range slices.Concat(n.Before, n.After) {
		put := step.Put
		if put == nil || put.Absent || len(put.Text.Secrets()) > 0 {
			continue
		}
		if strings.HasPrefix(path.Clean(put.Path), SecretsFolder+"/") {
			return fmt.Errorf("the step %q puts a file into %s, where deploy-ssh keeps only the node's secrets; choose another folder, or declare the file in `secrets`", step.Name, SecretsFolder)
		}
	}
	return nil
}
