package diagnosis

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// CyclesScript asks for the ordering cycles that systemd has met since the boot.
var CyclesScript = scripts.Program("cycles.sh", nil).String()

// These match the lines of transaction_verify_order_one in systemd's source. Before version 258, each unit of a cycle has its own line.
var (
	cycleBegins = regexp.MustCompile(`Found ordering cycle`)
	cycleMember = regexp.MustCompile(`([\w:.@\\-]+)/(?:start|verify-active)\b`)
	droppedJob  = regexp.MustCompile(`Job ([\w:.@\\-]{1,255})/start deleted to break ordering cycle`)
)

// Cycles reads the answer of [CyclesScript], and explains why some units did not start. A cycle that has dropped none of them counts
// only if no other does: they may need the unit that it has dropped.
func Cycles(units []string, answer string) message.List {
	var direct, others message.List
	var members []string
	for line := range strings.Lines(answer) {
		if dropped := droppedJob.FindStringSubmatch(line); dropped != nil {
			cause := message.Quoting("systemd dropped "+dropped[1]+" at boot to break an ordering cycle", strings.Join(members, " after "))
			cause.Units = []string{dropped[1]}
			if slices.Contains(units, dropped[1]) {
				direct = append(direct, cause)
			} else {
				others = append(others, cause)
			}
			continue
		}
		if cycleBegins.MatchString(line) {
			members = nil
		}
		for _, m := range cycleMember.FindAllStringSubmatch(line, -1) {
			members = append(members, m[1])
		}
	}
	if len(direct) == 0 {
		direct = others
	}
	direct = slices.CompactFunc(direct, func(a, b message.Message) bool { return a.Text == b.Text })
	return direct[:min(len(direct), mostUnits)]
}
