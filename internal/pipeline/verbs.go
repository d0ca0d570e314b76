package pipeline

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// Verb is what a run does with its nodes. The empty verb only reads the map's settings.
type Verb string

// The verbs that read a node map.
const (
	Apply       Verb = "apply"
	Plan        Verb = "plan"
	Rollback    Verb = "rollback"
	Secrets     Verb = "secrets"
	GC          Verb = "gc"
	Freeze      Verb = "freeze"
	Status      Verb = "status"
	Diff        Verb = "diff"
	Generations Verb = "generations"
	HostHistory Verb = "history"
	Facts       Verb = "facts"
	Exec        Verb = "exec"
	Logs        Verb = "logs"
	Shell       Verb = "ssh"
	Check       Verb = "check"
	Explain     Verb = "explain"
	List        Verb = "list"
	HostKeys    Verb = "hostkeys"
	// evaluateSystem is no command: a run uses it to look up the system of a node that it hasn't selected.
	evaluateSystem Verb = "evaluate"
)

// Trait is something that a verb needs or does.
type Trait int

const (
	evaluates        Trait = 1 << iota // needs the nodes' systems, and not only their settings
	compiles                           // builds those systems
	connectsEarly                      // logs in to the first hosts while they build
	buildsNothing                      // not even on a build host
	readsProfiles                      // needs the settings of profiles, even without systems
	listsAll                           // needs every node of the flake
	aboutSettings                      // describes the map, with the nodes that ssh can't reach
	explains                           // also says where its nodes and settings come from
	needsNewest                        // fails without a remote flake's newest commit; the other verbs are needed in an outage
	canSkipFlake                       // unless it evaluates no system, and only reads the host
	prefersNewest                      // waits as long for the newest commit, but then takes the cached one
	checksOwners                       // refuses a machine that belongs to another node
	readsSource                        // needs to know who deploys which commit
	readsBranch                        // and from which branch
	deploys                            // takes the map's systems as far as its goal says, and has the hosts remember the run
	previewsDeploy                     // describes such a deploy, and so chooses its nodes in the same way
	rollsBack                          // returns hosts to systems that they have already
	onlySecrets                        // places secrets, whatever its goal is, and needs none of those of steps
	namesOtherSource                   // says where the systems come from if the flake has two sources for them
	ChangesHosts                       // needs a selection of nodes unless a map has chosen them
	RollsOut                           // follows the map's rollout, and keeps a report
	OnlyReads                          // never changes a host
	OffersCommands                     // ends with commands to run next
	HelpsInOutage                      // offers the map of an earlier commit if the flake is broken

	likeADeploy = checksOwners | readsSource | OffersCommands
)

// need says how much a run depends on a kind of credential.
type need int

const (
	// unused credentials are not read.
	unused need = iota
	// optional ones are read, but the run continues without them and says what it has left out.
	optional
	// required ones are read before the first login, and the run stops without them.
	required
)

// needs is a row of [verbs]. Its credentials are the nodes' SSH keys, the keys of their secrets, and the passwords for becoming root.
type needs struct {
	sshKeys            ssh.KeyNeed
	secrets, passwords need
	traits             Trait
}

// verbs says what each verb needs.
var verbs = map[Verb]needs{
	Apply:          {ssh.KeyRequired, required, required, likeADeploy | deploys | evaluates | compiles | connectsEarly | needsNewest | readsBranch | ChangesHosts | RollsOut},
	Plan:           {ssh.KeyRequired, required, required, likeADeploy | previewsDeploy | namesOtherSource | evaluates | compiles | connectsEarly | needsNewest | readsBranch | OnlyReads},
	Rollback:       {ssh.KeyRequired, required, required, likeADeploy | rollsBack | readsProfiles | ChangesHosts | RollsOut | HelpsInOutage},
	Secrets:        {ssh.KeyRequired, required, required, likeADeploy | onlySecrets | needsNewest | readsBranch | ChangesHosts | RollsOut},
	GC:             {ssh.KeyRequired, unused, required, checksOwners | readsSource | readsProfiles | prefersNewest | ChangesHosts | HelpsInOutage},
	Freeze:         {ssh.KeyRequired, unused, required, checksOwners | readsSource | readsProfiles | ChangesHosts | HelpsInOutage},
	Status:         {ssh.KeyRequired, optional, required, evaluates | buildsNothing | readsSource | readsProfiles | needsNewest | canSkipFlake | OnlyReads | OffersCommands | HelpsInOutage},
	Diff:           {ssh.KeyRequired, optional, required, evaluates | compiles | needsNewest | canSkipFlake | OnlyReads},
	Generations:    {ssh.KeyRequired, unused, required, readsProfiles | OnlyReads | HelpsInOutage},
	HostHistory:    {ssh.KeyRequired, unused, required, readsSource | readsProfiles | OnlyReads | HelpsInOutage},
	Facts:          {ssh.KeyRequired, unused, required, OnlyReads | OffersCommands | HelpsInOutage},
	Exec:           {ssh.KeyRequired, unused, required, ChangesHosts | HelpsInOutage},
	Logs:           {ssh.KeyRequired, unused, required, HelpsInOutage},
	Shell:          {ssh.KeyRequired, unused, unused, HelpsInOutage},
	Check:          {ssh.KeyOptional, unused, unused, aboutSettings | explains | evaluates | needsNewest | OnlyReads},
	Explain:        {ssh.KeyUnused, unused, unused, aboutSettings | explains | namesOtherSource | readsProfiles | OnlyReads},
	List:           {ssh.KeyUnused, unused, unused, aboutSettings | listsAll | OnlyReads},
	HostKeys:       {ssh.KeyUnused, unused, unused, OnlyReads},
	evaluateSystem: {ssh.KeyUnused, unused, unused, evaluates | OnlyReads},
	"":             {ssh.KeyUnused, unused, unused, aboutSettings | OnlyReads},
}

// Has reports whether the verb has one of these traits.
func (v Verb) Has(t Trait) bool { return verbs[v].traits&t != 0 }

// credentials returns the verb's needs, without those that the goal or the flags make unnecessary.
func (r Request) credentials() needs {
	needs := verbs[r.Verb]
	if r.Login.WithoutRoot {
		needs.passwords = unused
	}
	if !r.Verb.Has(deploys) {
		return needs
	}
	if r.Job.Goal == job.GoalBuild {
		needs.sshKeys, needs.passwords = ssh.KeyUnused, unused
	}
	if !r.Job.Goal.ChangesHosts() && r.Job.Deploy.RebootWhen() != nodemap.RebootAlways {
		needs.secrets = unused
	}
	return needs
}

// needsNewest reports whether the run fails if a remote flake can't be fetched. status --no-eval and a diff of two
// generations compare nothing with the flake.
func (r Request) needsNewest() bool {
	return r.Verb.Has(needsNewest) && !(r.Verb.Has(canSkipFlake) && r.Source.NoSystems)
}

// takesTurns reports whether rollout.maxUnavailable is about this run: it changes what hosts run, or plans to.
func (r Request) takesTurns() bool {
	return r.Verb.Has(previewsDeploy|onlySecrets) || (r.Verb.Has(RollsOut) && r.Job.Goal.ChangesHosts())
}

// settingsOnly reports whether the run evaluates no system.
func (r Request) settingsOnly() bool { return !r.Verb.Has(evaluates) || r.Source.NoSystems }
