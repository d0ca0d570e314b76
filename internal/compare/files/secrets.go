package files

import (
	"cmp"
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"
)

// sopsManifest is what sops-nix tells its installer (pkgs/sops-install-secrets/main.go).
type sopsManifest struct {
	Secrets, Templates      []sopsSecret
	PlaceholderBySecretName map[string]string
}

type sopsSecret struct {
	Name, Key, Path           string
	SopsFile                  string
	Content, File             string
	RestartUnits, ReloadUnits []string
}

func parseManifest(text string) (m sopsManifest) {
	if json.Unmarshal([]byte(text), &m) != nil {
		return sopsManifest{}
	}
	return m
}

// agenixSecret matches the encrypted file of a secret in agenix's script, and then its path (modules/age.nix).
var agenixSecret = regexp.MustCompile(`(?s)echo "decrypting '([^']+)' to .*?\[ "([^"]+)" != "`)

// encryptedSecret is a secret of agenix or sops-nix as the store has it.
type encryptedSecret struct {
	ciphertext                string
	restartUnits, reloadUnits []string
}

// changedSecrets returns the paths of the secrets and templates whose values may change, each with the units that sops-nix then
// restarts or reloads. Only the host can tell a new value from one that was encrypted again.
func (c *comparison) changedSecrets(changes *Changes) (changed, reloaded map[string][]string) {
	before, after := c.secretsIn(c.old, c.gone), c.secretsIn(c.new, c.came)
	changed, reloaded = map[string][]string{}, map[string][]string{}
	for file, secret := range after {
		if before[file].ciphertext != secret.ciphertext {
			changed[file] = secret.restartUnits
			reloaded[file] = secret.reloadUnits
		}
	}
	for _, change := range changes.Changed {
		// If agenix's script has a form that we can't read, a secret most likely has the name of its file.
		if name, isAge := strings.CutSuffix(path.Base(change.Name), ".age"); isAge && len(after) == 0 {
			changed["/run/agenix/"+name] = nil
		}
	}
	return changed, reloaded
}

// secretsIn returns the secrets that a system's activation script or some of its store paths declare, by path.
func (c *comparison) secretsIn(s *side, roots []string) map[string]encryptedSecret {
	textOf := func(file string) string {
		if !c.differs(c.root(file)) {
			return file
		}
		_, content, _ := c.text(s, file)
		return cmp.Or(content.Text, file)
	}
	all := map[string]encryptedSecret{}
	for _, file := range slices.Concat(roots, []string{s.Toplevel + "/activate"}) {
		text := c.contents[file].Text
		for _, match := range agenixSecret.FindAllStringSubmatch(text, -1) {
			all[match[2]] = encryptedSecret{ciphertext: textOf(match[1])}
		}
		if !strings.HasSuffix(file, "-manifest.json") {
			continue
		}
		manifest := parseManifest(text)
		var placeholders []string
		for _, secret := range manifest.Secrets {
			whole := textOf(secret.SopsFile)
			ciphertext := cmp.Or(sopsValues(whole)[secret.Key], whole)
			all[secret.Path] = encryptedSecret{ciphertext, secret.RestartUnits, secret.ReloadUnits}
			if placeholder := manifest.PlaceholderBySecretName[secret.Name]; placeholder != "" {
				placeholders = append(placeholders, placeholder, ciphertext)
			}
		}
		for _, template := range manifest.Templates {
			rendered := strings.NewReplacer(placeholders...).Replace(cmp.Or(template.Content, textOf(template.File)))
			all[template.Path] = encryptedSecret{rendered, template.RestartUnits, template.ReloadUnits}
		}
	}
	return all
}
