package activate

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestRefusedRebootNamesInhibitors(t *testing.T) {
	const harmless = `["shutdown","upgrades","stopping","delay",0,7],["sleep","player","no shutdown","block",0,8],["shutdown","x","y","block-weak",0,9]`
	for name, tt := range map[string]struct{ inhibitors, want string }{
		"none that blocks": {harmless, ""},
		"two": {
			`["shutdown:sleep","backup","say \"hi\"],[","block",0,12],` + harmless + `,["shutdown","Jörg","","block",1000,13]`,
			`"backup" (process 12) holds a shutdown inhibitor: "say \"hi\"],["` + "\n" + `"Jörg" (process 13) holds a shutdown inhibitor: ""` + "\n",
		},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			h.Answer("systemctl", "reboot", "echo Access denied >&2; exit 4")
			h.Answer("busctl", "* ListInhibitors", scripttest.Print(`{"type":"a(ssssuu)","data":[[`+tt.inhibitors+`]]}`))
			if got := h.Run(RebootRequest(Run{}, nil, false).Text); got.Status != 4 || got.Stderr != tt.want+"Access denied\n" {
				t.Errorf("got %+v", got)
			}
		})
	}
}
