package rollout

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file plays a rollout for a plan, by the rules of order.go and replicas.go.

// Forecast is a rollout that has not begun. It assumes that every deploy succeeds and repairs its host, that deploys end in the
// order in which they began, and that those of other people end too.
type Forecast struct {
	Policy Policy
	Budget Budget
	// Nodes are those that the rollout counts, in their order.
	Nodes    []Expected
	Replicas []Replica
	// GoesOnAfterFailures says that a failure holds back no node which depends on it, as in a rollback.
	GoesOnAfterFailures bool
	// Stop names the stop rule that these failures break, if any.
	Stop func([]Ended) string
	// FailsAsCanary reports whether the failure of a canary at this place stops the rollout.
	FailsAsCanary func(n Expected, place int) bool
}

// Expected is what a plan says about a node.
type Expected struct {
	Name string
	// Awaits names the nodes that it depends on, also through others.
	Awaits    []string
	Effect    Effect
	NeedsRoom bool
	// Revives says that it starts failed units again, which may repair a host that is up to date.
	Revives bool
	// Failure is its verdict if it would fail before any change. IsUnbuilt says that it fails even if its turn never comes.
	Failure   string
	IsUnbuilt bool
}

// Turn is when a node that would change gets its deploy.
type Turn struct {
	// Place counts the nodes in the order in which they begin, and Step the groups that go together. Both start at 1, and are 0 for
	// a node that never starts.
	Place, Step int
	IsCanary    bool
	// Overtakes says that it begins before a node that is earlier in the list.
	Overtakes bool
	Waits     []Wait
	// Never says why the node doesn't start; empty if it does.
	Never string
}

// Wait names the nodes that a rule puts in front of another one.
type Wait struct {
	Rule  string
	Nodes []string
}

// IsShaped reports whether a canary, a dependency or a limit has a say in the turn.
func (t Turn) IsShaped() bool { return t.IsCanary || t.Overtakes || len(t.Waits) > 0 || t.Never != "" }

// Fate is what a forecast says about a node that would change.
type Fate struct {
	Turn
	// IsHeld says that it never starts because of the limits, which hold back the node itself or one that it depends on.
	IsHeld bool
	// Hold is nil unless the node is held back itself, or is one of [Hold.Repairs].
	Hold *Hold
}

// player is a node while the forecast is played.
type player struct {
	Expected
	Fate
	awaits []*player
	// replica is nil for a node without a limited tag.
	replica  *Replica
	hasEnded bool
}

func (p *player) name() string { return p.Name }

// verdict is empty for a node that succeeds.
func (p *player) verdict() string {
	if p.Never != "" {
		return "not-started"
	}
	return p.Failure
}

// play is the state of a forecast.
type play struct {
	Forecast
	order   *Order[*player]
	players []*player
	wave    Wave
	tested  Canaries
	// running are the nodes under way, in the order in which they end. begun are those that have begun to change their hosts.
	running, begun []*player
	endedStep      int
	failures       []Ended
	stopped        string
}

// Play returns the fate of each node that would change, by name.
func (f Forecast) Play() map[string]Fate {
	g := newPlay(f)
	listed, before := slices.Clone(g.players), slices.Clone(g.Replicas)
	for g.wave.To < len(g.players) {
		g.playWave()
	}
	g.explainWaits(before)
	fates, latest := map[string]Fate{}, 0
	for _, p := range listed {
		p.Overtakes = p.Place > 0 && p.Place < latest
		latest = max(latest, p.Place)
		if p.Effect != NoEffect {
			fates[p.Name] = p.Fate
		}
	}
	return fates
}

func newPlay(f Forecast) *play {
	g := &play{Forecast: f, order: NewOrder(func(p *player) []*player { return p.awaits })}
	byName := map[string]*player{}
	for _, n := range f.Nodes {
		p := &player{Expected: n}
		for _, name := range n.Awaits {
			if other := byName[name]; other != nil {
				p.awaits = append(p.awaits, other)
			}
		}
		byName[n.Name] = p
		g.players = append(g.players, p)
	}
	g.Replicas = slices.Clone(f.Replicas)
	for i := range g.Replicas {
		r := &g.Replicas[i]
		if r.State == Busy {
			r.Reading = Reading{}
		}
		r.IsPending = byName[r.Name] != nil
		if r.IsPending {
			byName[r.Name].replica = r
		}
	}
	if f.Policy.Chosen() != Lockstep {
		for _, p := range g.players {
			p.awaits = StillAwaited(f.Budget, p, (*player).name, g.order.awaits, g.Replicas)
		}
	}
	return g
}

func (g *play) playWave() {
	keepsItsSystem := func(place int) bool { return g.players[place].Failure == "" && g.players[place].Effect != Switches }
	wave, areCanaries := g.tested.NextWave(g.Policy, g.wave.To, len(g.players), keepsItsSystem)
	g.wave = wave
	waiting := slices.Clone(g.players[wave.From:wave.To])
	for _, p := range waiting {
		p.IsCanary = areCanaries
	}
	if g.Policy.Chosen() == Lockstep {
		g.playLockstep(waiting)
	} else if held := g.playTurns(waiting); len(held) > 0 {
		first, last := g.order.Postpone(g.players, held)
		g.players = append(first, last...)
		g.wave.To -= len(held)
	}
	for len(g.running) > 0 {
		g.endNext()
	}
	for _, p := range g.players[g.wave.From:g.wave.To] {
		if p.IsCanary && p.verdict() == "" {
			g.tested.Count(g.Policy, p.Effect)
		}
	}
}

// playTurns begins the nodes of a wave one by one. It returns those that let the later waves go first.
func (g *play) playTurns(waiting []*player) (postponed []*player) {
	for len(waiting) > 0 {
		if len(g.running) == g.Policy.AtOnce() {
			g.endNext()
		}
		candidates := waiting
		if g.GoesOnAfterFailures {
			candidates = BrokenFirst(waiting, (*player).name, g.Replicas)
		}
		next, held := g.order.Choose(candidates, func(i int, mayYield bool) Standing { return g.standing(candidates[i], mayYield) })
		if next >= 0 {
			chosen := candidates[next]
			waiting = lists.Filter(waiting, func(p *player) bool { return p != chosen })
			g.begin(chosen)
			continue
		}
		if len(g.running) > 0 {
			g.endNext()
			continue
		}
		switch g.order.Unblock(waiting, g.players[g.wave.To:], held) {
		case Postpone:
			return waiting
		case GiveUp:
			stuck := lists.Filter(waiting, func(p *player) bool { return held[p].Obstacles != nil })
			for _, p := range stuck {
				g.holdBack(p, held[p].Obstacles.String(), held[p].Obstacles, stuck)
			}
		}
	}
	return nil
}

func (g *play) playLockstep(waiting []*player) {
	for len(waiting) > 0 {
		group := lists.Filter(waiting, (*player).isReady)
		waiting = lists.Filter(waiting, func(p *player) bool { return !p.isReady() })
		for _, p := range group { // they fail at their probes, before any node of the group is changed
			g.checkGates(p)
		}
		for _, p := range lists.Filter(group, func(p *player) bool { return p.verdict() != "" }) {
			g.end(p)
		}
		going := lists.Filter(group, func(p *player) bool { return !p.hasEnded })
		for _, p := range going {
			if p.Revives && p.Effect == NoEffect && p.replica != nil { // it has no other phase, so it is done before the batch is admitted
				p.replica.Reading = Reading{}
			}
		}
		batch := lists.Filter(going, func(p *player) bool { return p.NeedsRoom })
		names := lists.Map(batch, (*player).name)
		if refusal := g.Budget.RefuseBatch(names, g.Replicas); refusal != "" && g.stopped == "" {
			for _, p := range batch {
				g.holdBack(p, refusal, g.Budget.BatchObstacles(names, g.Replicas), batch)
			}
		}
		for _, p := range going {
			g.begin(p)
		}
		for len(g.running) > 0 {
			g.endNext()
		}
	}
}

func (p *player) isReady() bool {
	return !slices.ContainsFunc(p.awaits, func(other *player) bool { return !other.hasEnded })
}

func (g *play) standing(p *player, mayYield bool) Standing {
	if !p.isReady() {
		return Standing{IsUnready: true}
	}
	g.checkGates(p)
	if p.replica == nil || !p.NeedsRoom || p.verdict() != "" {
		return Standing{}
	}
	return g.Budget.Standing(p.Name, g.Replicas, mayYield)
}

// checkGates notes if a stop rule or a failed dependency keeps a node from starting.
func (g *play) checkGates(p *player) {
	if p.IsUnbuilt || p.Never != "" {
		return
	}
	p.Never = g.stopped
	if p.Never != "" || g.GoesOnAfterFailures {
		return
	}
	if i := slices.IndexFunc(p.awaits, func(other *player) bool { return other.verdict() != "" }); i >= 0 {
		p.Never = FailedDependency(p.awaits[i].Name, p.awaits[i].verdict())
		p.IsHeld = p.awaits[i].IsHeld
	}
}

// holdBack ends one of the stuck nodes as not started.
func (g *play) holdBack(p *player, reason string, obstacles Obstacles, stuck []*player) {
	named := func(name string) *player {
		return g.players[slices.IndexFunc(g.players, func(other *player) bool { return other.Name == name })]
	}
	hold := g.Budget.Hold(obstacles, lists.Map(stuck, (*player).name), g.Replicas, func(name string) bool { return named(name).NeedsRoom || named(name).Revives })
	p.Fate = Fate{Turn: Turn{Never: reason}, IsHeld: true, Hold: &hold}
	for _, name := range hold.Repairs {
		named(name).Hold = &hold
	}
}

func (g *play) begin(p *player) {
	g.checkGates(p)
	if p.replica != nil {
		p.replica.IsPending = false
	}
	switch {
	case p.Never != "" || p.IsUnbuilt:
		g.end(p)
	case p.Effect == NoEffect:
		g.running = slices.Insert(g.running, 0, p)
	default:
		g.begun = append(g.begun, p)
		g.running = append(g.running, p)
		p.Place = len(g.begun)
		p.Step = g.endedStep + 1
		if p.replica != nil {
			p.replica.Changing = p.NeedsRoom
		}
	}
}

func (g *play) endNext() {
	p := g.running[0]
	g.running = g.running[1:]
	g.end(p)
}

func (g *play) end(p *player) {
	p.hasEnded = true
	g.endedStep = max(g.endedStep, p.Step)
	if r := p.replica; r != nil {
		if r.Changing || (p.Revives && p.verdict() == "") {
			r.Reading = Reading{}
		}
		r.Changing, r.IsPending = false, false
	}
	if p.Failure != "" && p.Never == "" {
		place := slices.Index(g.players, p)
		g.failures = append(g.failures, Ended{Node: p.Name, Place: place, Canary: p.IsCanary && g.FailsAsCanary(p.Expected, place), Verdict: p.Failure})
		g.stopped = g.Stop(g.failures)
	}
}

// explainWaits names, for each node, those that it depends on, and the replicas that keep it from going one step earlier or first.
// before are the replicas as the plan has found them.
func (g *play) explainWaits(before []Replica) {
	stepOf := map[string]int{}
	for _, p := range g.begun {
		stepOf[p.Name] = p.Step
	}
	for _, p := range g.begun {
		awaited := lists.Filter(p.awaits, func(other *player) bool { return other.Step > 0 })
		direct := lists.Filter(awaited, func(other *player) bool {
			return !slices.ContainsFunc(awaited, func(between *player) bool { return slices.Contains(between.awaits, other) })
		})
		if len(direct) > 0 {
			p.Waits = append(p.Waits, Wait{Rule: "dependsOn", Nodes: lists.Map(direct, (*player).name)})
		}
		if p.replica == nil || !p.NeedsRoom || p.Step == 1 {
			continue
		}
		stepBefore := slices.Clone(before)
		for i, r := range stepBefore {
			stepBefore[i].Changing = stepOf[r.Name] == p.Step-1
			if step := stepOf[r.Name]; step > 0 && step < p.Step {
				stepBefore[i].Reading = Reading{}
			}
		}
		obstacles := g.Budget.Obstacles(p.Name, stepBefore)
		if obstacles == nil {
			obstacles = g.Budget.Obstacles(p.Name, before)
		}
		for _, o := range obstacles {
			goesEarlier := func(r Replica) bool { return stepOf[r.Name] > 0 && stepOf[r.Name] < p.Step }
			if earlier := (Obstacles{o}).Names(goesEarlier); len(earlier) > 0 {
				p.Waits = append(p.Waits, Wait{Rule: o.Rule(), Nodes: earlier})
			}
		}
	}
}
