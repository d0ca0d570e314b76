package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestFilesAreNamedAsTheirAuthorKnowsThem(t *testing.T) {
	shop := []string{"shop.service"}
	trigger := files.Change{Name: "X-Reload-Triggers-shop", State: files.Changed, Withheld: files.Trigger, UsedBy: shop}
	settings := files.Change{Name: "shop.conf", State: files.Changed, Added: 1, UsedBy: shop}
	other := files.Change{Name: "/etc/motd", State: files.Changed, Added: 1}
	const triggerLine = "the reloadTriggers of shop.service were changed"
	for name, tt := range map[string]struct {
		changes []files.Change
		want    []string
	}{
		"a file explains its unit's trigger": {[]files.Change{settings, trigger}, []string{"shop.conf +1 (shop.service)"}},
		"so does the unit":                   {[]files.Change{{Name: "shop.service", State: files.Added}, trigger}, []string{"shop.service added"}},
		"nothing else explains it":           {[]files.Change{other, trigger}, []string{"/etc/motd +1", triggerLine}},
		"a folder named after its file":      {[]files.Change{{Name: "index.html/index.html", Folder: "index.html", State: files.Added}}, []string{"index.html added"}},
		"another folder":                     {[]files.Change{{Name: "site/index.html", Folder: "site", State: files.Added}}, []string{"site/index.html added"}},
	} {
		var p page
		p.files("", tt.changes)
		if got := lists.Map(p.entries, func(e entry) string { return e.text }); !slices.Equal(got, tt.want) {
			t.Errorf("%s: expected %q, got %q", name, tt.want, got)
		}
	}
}

func TestANewPortIsNoAlert(t *testing.T) {
	port := func(number string) string {
		return "ip46tables -A nixos-fw -p tcp --dport " + number + " -j nixos-fw-accept "
	}
	for name, tt := range map[string]struct {
		diff    []string
		action  files.Action
		isAlert bool
	}{
		"iptables gains a port":  {[]string{" " + port("22"), "+" + port("80"), "+"}, files.Reload, false},
		"nftables gains a port":  {[]string{"-  tcp dport { 22 } accept", "+  tcp dport { 22, 80-90 } accept"}, files.Reload, false},
		"iptables loses one":     {[]string{"-" + port("22"), "+" + port("80")}, files.Reload, true},
		"nftables loses one":     {[]string{"-  tcp dport { 22, 80 } accept", "+  tcp dport { 80, 443 } accept"}, files.Reload, true},
		"a rule moves":           {[]string{"-" + port("22"), " iptables -j DROP", "+" + port("22"), "+" + port("80")}, files.Reload, true},
		"it moves to a link":     {[]string{"-tcp dport { 22 } accept", "+iifname wg0 tcp dport { 22 } accept"}, files.Reload, true},
		"another rule comes too": {[]string{"+" + port("80"), "+iptables -I INPUT -j DROP"}, files.Reload, true},
		"the diff is unknown":    {nil, files.Reload, true},
		"the unit restarts":      {[]string{"+" + port("80")}, files.Restart, true},
	} {
		change := files.Change{Name: "firewall-start", State: files.Changed, UsedBy: []string{"firewall.service"}}
		if tt.diff != nil {
			change.Unified = "--- a\n+++ b\n@@ -1 +1 @@\n" + strings.Join(tt.diff, "\n") + "\n"
		}
		changes := &files.Changes{Changed: []files.Change{change}, Disrupted: []files.Disruption{{Unit: "firewall.service", Role: files.Network, Action: tt.action}}}
		got := alertsOf(report.Planned{Actions: []verdict.Action{verdict.ActActivate}, Files: changes})
		if (len(got) > 0) != tt.isAlert {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestFrozenHostsShareTheirLines(t *testing.T) {
	frozen := func(node string) report.Planned {
		return report.Planned{
			Node: node, Verdict: verdict.Refused, Now: &report.PlannedHost{}, Meaning: advice.FrozenMeaning, Reason: message.Of("frozen by ann"),
			Commands: []report.Command{{Purpose: "lift", Line: "deploy-ssh freeze " + node + " --lift"}},
		}
	}
	text := Form{}.Show([]report.Planned{frozen("a"), frozen("b")}, report.Summary{}, screen.Layout{}, false)
	if strings.Count(text, "frozen by ann") != 1 || !strings.Contains(text, "deploy-ssh freeze a b --lift") {
		t.Error(text)
	}
}
