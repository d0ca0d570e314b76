package danger

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// inOrder fails unless a text has some parts in that order. A part that begins with ! must be missing.
func inOrder(t *testing.T, name, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		var found bool
		if unwanted, isUnwanted := strings.CutPrefix(part, "!"); isUnwanted {
			if strings.Contains(text, unwanted) {
				t.Errorf("%s: %q is in:\n%s", name, unwanted, text)
			}
		} else if _, rest, found = strings.Cut(rest, part); !found {
			t.Errorf("%s: %q is missing or too early in:\n%s", name, part, text)
		}
	}
}

func bothRun(unit, before, after string) edit {
	return func(c *Change) {
		c.Old.setUnit(unit, runs("shop-1.0", before))
		c.New.setUnit(unit, runs("shop-1.0", after))
	}
}

func TestAdviceOffersTheModuleFirst(t *testing.T) {
	moves := bothRun("shop.service", "StateDirectory=a", "StateDirectory=b")
	inRollback := func(c *Change) { c.Rollback = true }
	const byHand = "`mkdir -p /var/lib/b && cp -a /var/lib/a/. /var/lib/b`"
	for name, tt := range map[string]struct {
		edits []edit
		parts []string
	}{
		"a move": {[]edit{moves, onlyOldState}, []string{
			"`modules = [ (deploy-ssh.lib.moveData { service = \"shop.service\"; from = \"/var/lib/a\"; to = \"/var/lib/b\"; }) ];`\n", "`systemctl stop shop.service`", byHand,
		}},
		"two services": {
			[]edit{moves, bothRun("till.service", "StateDirectory=a", "StateDirectory=b"), onlyOldState},
			[]string{`service = [ "shop.service" "till.service" ];`},
		},
		"a template":     {[]edit{bothRun("shop@.service", "StateDirectory=a", "StateDirectory=b"), onlyOldState}, []string{"!moveData", byHand}},
		"in a rollback":  {[]edit{moves, onlyOldState, inRollback}, []string{"!moveData", byHand}},
		"to a subfolder": {[]edit{bothRun("shop.service", "StateDirectory=a", "StateDirectory=a/b"), folders("/var/lib/a", "/var/lib/a/b /var/lib/private/a/b")}, []string{"!moveData", "move them to"}},
		"a folder in /run has gone": {
			[]edit{bothRun("shop.service", "StateDirectory=a\nRuntimeDirectory=a", "StateDirectory=b\nRuntimeDirectory=b"), onlyOldState},
			[]string{"cp -a", "find /var/lib/b -maxdepth 1", "-e /run/a/", "leaves out", "names /run/a,"},
		},
		"a folder in /run stays": {
			[]edit{bothRun("shop.service", "StateDirectory=a\nRuntimeDirectory=a", "StateDirectory=b\nRuntimeDirectory=a"), onlyOldState}, []string{byHand, "!leaves out"},
		},
		"an upgrade":                 {[]edit{movedCluster("17.2")}, []string{"(deploy-ssh.lib.postgresUpgrade { from = 16; to = 17; })", "migrate the data"}},
		"only the folders tell":      {[]edit{replace(postgres, "/16", "/18")}, []string{"postgresUpgrade { from = 16; to = 18; }"}},
		"a cluster moves":            {[]edit{movedCluster("16.9")}, []string{`moveData { service = "postgresql.service"; from = "/var/lib/postgresql/16"; to = "/pg"; }`, "!Upgrade"}},
		"an older cluster":           {[]edit{olderCluster}, []string{"#go-back-after-an-upgrade", "!Upgrade", "!migrate"}},
		"an upgrade in the rollback": {[]edit{movedCluster("17.2"), inRollback}, []string{"!Upgrade"}},
	} {
		dangers, _ := changed(tt.edits...).Find()
		if len(dangers) != 1 {
			t.Errorf("%s: got %v", name, dangers)
			continue
		}
		inOrder(t, name, dangers[0].Advice, tt.parts...)
	}
}

func TestEveryAcceptanceSaysWhatItDoes(t *testing.T) {
	for _, name := range Names() {
		if Effects(name+":x") == "" {
			t.Errorf("%s has no effect", name)
		}
	}
	inOrder(t, "two folders", Effects("state-directory:/a,state-directory:/b"), "without its files", "!and")
	inOrder(t, "an upgrade", Effects("postgresql:/srv/up-to-date/16"), "without its present data")
	inOrder(t, "a revert", Effects("postgresql:/var/lib/postgresql/17-to-16"), "opens the old cluster")
}

func TestOnlyAcceptancesOfAllDataAreNoted(t *testing.T) {
	notes := BroadAcceptances([]string{"firewall", "unchecked", "state-directory:/a", "postgresql"})
	if len(notes) != 1 || !strings.Contains(notes[0], "postgresql:SUBJECT") {
		t.Errorf("got %q", notes)
	}
}

func TestACommentFitsTheNode(t *testing.T) {
	c := changed(bothRun("shop.service", "StateDirectory=a", "StateDirectory=b"))
	d := Foresee(c.Old.System, c.New.System, Modules{})[0]
	command := nodemap.Command{Script: "true"}
	with := func(steps ...nodemap.Step) nodemap.Node { return nodemap.Node{Before: slices.Clone(steps)} }
	accepts := func(acceptance string) nodemap.Node {
		return nodemap.Node{Deploy: nodemap.Deploy{AcceptDangers: &[]string{acceptance}}}
	}
	copies := with(nodemap.Step{Name: "copy", Run: command})
	moved := nodemap.Node{Before: []nodemap.Step{{Name: "move-srv-b: copy", Module: "move-srv-b", Run: nodemap.Command{Script: "true"}}}}
	drains := with(nodemap.Step{Name: "drain", Run: command, Undo: command, Place: nodemap.Place{On: "deployer"}})
	for name, tt := range map[string]struct {
		old, node nodemap.Node
		parts     []string
	}{
		"a plain node":       {parts: []string{"the host decides", "moveData", "cp -a", "the service runs without its files", `[ "state-directory:/var/lib/a" ]`, "!step"}},
		"it is accepted":     {node: accepts("state-directory"), parts: []string{"nothing refuses this", "!decides"}},
		"dangers only warn":  {node: nodemap.Node{Deploy: nodemap.Deploy{RefuseDangers: new(false)}}, parts: []string{"nothing refuses this", "!acceptDangers"}},
		"another acceptance": {node: accepts(`unmount:/my "disk"`), parts: []string{`[ "unmount:/my \"disk\"" "state-directory:/var/lib/a" ]`}},
		"a new step":         {node: copies, parts: []string{`runs the step "copy"`, "!moveData", "!acceptDangers"}},
		"an old step":        {old: copies, node: copies, parts: []string{`runs the step "copy"`, "moveData", "acceptDangers"}},
		"an earlier module":  {old: moved, node: moved, parts: []string{"moveData", "!step"}},
		"a step that drains": {node: drains, parts: []string{"moveData", "!step"}},
	} {
		got := d.InReview(tt.old, tt.node)
		inOrder(t, name, got.Text+"\n"+got.Advice, tt.parts...)
	}
}

func TestAStepRemovesOnlyWhatTheHostCanShow(t *testing.T) {
	step := nodemap.Step{Name: "migrate", Run: nodemap.Command{Script: "true"}}
	for name, want := range map[string]bool{"state-directory": true, "postgresql": true, "database": false, "downgrade": false, "firewall": false} {
		if got := (Danger{Name: name, Kind: kindOf(name)}).MayBeRemovedBy(step); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
