package job

// Policy is what a kind of job may do, and what it answers for. [New] resolves it once, and a rule asks for the permission that
// it needs instead of asking what kind of job this is.
//
// A rollback lacks most of them, because it ends an outage: it must not be held up, and its target has run before.
type Policy struct {
	// BringsSystem says that the system comes from the node map. Otherwise the host names it.
	BringsSystem bool
	// ReadsHistory says that the probe lists the generations and their history, among which the job finds its target.
	ReadsHistory bool
	// Supplies says that the job may build for the host, and copy to it. If a host could name what is copied, it could get
	// anything from the deployer's store.
	Supplies bool
	// ObeysFreeze says that a freeze refuses the job. Rollbacks and new secrets are what people need in an incident.
	ObeysFreeze bool
	// ProtectsOthersWork says that the job has a revision, which is compared with the host's deploy records.
	ProtectsOthersWork bool
	// HeedsEveryDanger says that any danger refuses the job, and so does a search that fails. Otherwise only a danger to data does.
	HeedsEveryDanger bool
	// IsUrgent shortens the waits for what is only good to know.
	IsUrgent bool

	// ReplacesSecrets says that the host's secrets are compared with the map's, and replaced or removed.
	ReplacesSecrets bool
	// KeepsOldSecrets says that the host keeps the values that the job replaces, so that a failure can bring them back.
	KeepsOldSecrets bool
	// RestoresSecrets says that the job brings such values back, and fills in those that the host has lost.
	RestoresSecrets bool

	// TakesBackups says that steps with onUpgrade can be due.
	TakesBackups bool
	// MayBeUndone says that a failure may send the host back, by autoRollback or by our advice. The job then works out what that
	// would downgrade, and may keep a failed upgrade instead.
	MayBeUndone bool
	// BlamesNewSystem says that a failure counts against the system that the job has brought.
	BlamesNewSystem bool
	// AnswersForContainers says that a container or guest that doesn't come back fails the job.
	AnswersForContainers bool

	// StepsFollowBootEntry makes the boot entry before the steps in `after`. They are those of today's map, which an older system
	// may never pass, and that must not leave the rejected system as the one that boots.
	StepsFollowBootEntry bool
	// NeedsBootRoom refuses the job if its boot entry won't fit.
	NeedsBootRoom bool
	// DeletesGenerations applies keepGenerations.
	DeletesGenerations bool

	// WaitsForOtherNodes says that a node is held back by what happens to others: to those that it depends on, to a host that
	// is lost or stays drained, and in the watch.
	WaitsForOtherNodes bool
	// ReadsReplicas says that maxUnavailable also counts the replicas that are found to be down.
	ReadsReplicas bool
}

// PolicyOf resolves the kind of job that these options ask for.
func PolicyOf(o Options) Policy {
	if o.Rollback != nil {
		return Policy{ReadsHistory: true, IsUrgent: true, RestoresSecrets: true, StepsFollowBootEntry: true}
	}
	isSecretsAlone := o.Goal == GoalSecrets
	isDeploy := !isSecretsAlone && o.Goal != GoalVisit
	return Policy{
		BringsSystem: !isSecretsAlone,
		ObeysFreeze:  isDeploy && o.Goal.ChangesHosts(),

		Supplies: true, ProtectsOthersWork: true, HeedsEveryDanger: true,
		ReplacesSecrets: true, KeepsOldSecrets: true,
		TakesBackups: true, MayBeUndone: true, BlamesNewSystem: true, AnswersForContainers: true,
		NeedsBootRoom: true, DeletesGenerations: true,
		WaitsForOtherNodes: true, ReadsReplicas: true,
	}
}
