package danger

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func passwordIn(file string) edit {
	return func(c *Change) {
		both(sudoAsks)(c)
		knowsPassword(c)
		immutable(c)
		annHas(`"hashedPasswordFile":"` + file + `"`)(c)
	}
}

func hostHas(file, answer string) edit { return func(c *Change) { c.Host.Paths[file] = answer } }
func runsEarly(text string) edit       { return func(c *Change) { c.EarlyScripts = text } }
func hasStep(step nodemap.Step) edit   { return func(c *Change) { c.Steps = append(c.Steps, step) } }
func placesSecret(file string) edit    { return func(c *Change) { c.Secrets = []string{file} } }

func bySu(c *Change) { c.Login.Elevation, c.Login.PasswordsOf = "su", []string{"root"} }

var (
	onDisk        = passwordIn("/keys/ann")
	inRun         = passwordIn("/run/secrets/ann")
	rootHasNoFile = replace(accountsFile, `"name":"root"`, `"name":"root","hashedPasswordFile":"/keys/root"`)
)

var passwordCases = []ruleCase{
	{"the file of the password is missing", "root-access: /keys/ann is missing, and users.mutableUsers is false The host must have", []edit{onDisk}},
	{"it is there", "", []edit{onDisk, hostHas("/keys/ann", "a")}},
	{"the host can't tell", "root-access?: whether the host has /keys/ann", []edit{onDisk, hostHas("/keys/ann", noAnswer)}},
	{"only its path is new", "root-access", []edit{both(onDisk), replace(accountsFile, "/keys/ann", "/keys/anne")}},
	{"only the users become immutable", "root-access", []edit{both(sudoAsks), knowsPassword, both(annHas(`"hashedPasswordFile":"/keys/ann"`)), immutable}},
	{"it was missing before, too", "", []edit{both(onDisk), hasHome("bob")}},
	{"the users stay mutable", "", []edit{onDisk, replace(accountsFile, "false", "true")}},
	{"it is in the store", "", []edit{passwordIn(inStore("a", "password"))}},
	{"sudo no longer asks", "", []edit{onDisk, add(sudoers, "ann ALL=(ALL) NOPASSWD: ALL")}},
	{"sudo has includes, and has asked", "root-access", []edit{both(sudoIncludes), onDisk}},
	{"we are root", "", []edit{onDisk, asRoot}},
	{"another user's file is missing", "", []edit{onDisk, hostHas("/keys/ann", "a"), rootHasNoFile}},
	{"su asks for that one", "root-access: root would lose the password that su asks for: its", []edit{onDisk, rootHasNoFile, bySu}},
	{"so does sudo with rootpw", "root-access: root would lose", []edit{both(add(sudoers, "Defaults insults,rootpw")), onDisk, rootHasNoFile}},
	{"but not with !rootpw", "root-access: ann would lose", []edit{both(add(sudoers, "Defaults !rootpw")), onDisk, rootHasNoFile}},
	{"su's password is not declared", "root-access: Set the user's hashedPasswordFile. The host must have", []edit{knowsPassword, immutable, bySu}},

	{"a script writes it first", "", []edit{inRun, runsEarly(`"path": "/run/secrets/ann"`)}},
	{"a script writes one for each user", "", []edit{onDisk, runsEarly(`cp x "/keys/$user"`)}},
	{"a script writes a longer name", "root-access", []edit{inRun, runsEarly("cp x /run/secrets/anne")}},
	{"it is there only until the next boot", "root-access?: at the next boot", []edit{inRun, hostHas("/run/secrets/ann", "a")}},
	{"a script writes it at each boot", "", []edit{inRun, hostHas("/run/secrets/ann", "a"), runsEarly("cp x /run/secrets/ann")}},
	{"it is our secret", "", []edit{onDisk, placesSecret("/keys/ann")}},
	{"our secret is lost in a reboot", "root-access?: at the next boot", []edit{inRun, placesSecret("/run/secrets/ann")}},
	{"we have another secret", "root-access", []edit{onDisk, placesSecret("/keys/bob")}},
	{"a step puts it", "", []edit{onDisk, hasStep(nodemap.Step{Put: &nodemap.Put{Path: "/keys/ann"}})}},
	{"a step removes it", "root-access", []edit{onDisk, hasStep(nodemap.Step{Put: &nodemap.Put{Path: "/keys/ann", Absent: true}})}},
	{"a command names it", "", []edit{onDisk, hasStep(nodemap.Step{Run: nodemap.Command{Words: []string{"fetch", "/keys/ann"}}})}},
	{"a command doesn't", "root-access", []edit{onDisk, hasStep(nodemap.Step{Run: nodemap.Command{Script: "backup /keys"}})}},
}

func TestPasswordRules(t *testing.T) { check(t, passwordCases) }
