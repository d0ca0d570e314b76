package schema

import (
	"strings"
	"testing"
)

func TestWrongValuesSayWhatToWrite(t *testing.T) {
	for fields, want := range map[string]string{
		`"ssh":{"port":"22"}`:            "; write 22 without quotes",
		`"optional":"true"`:              "; write true without quotes",
		`"deploy":{"confirmTimeout":30}`: `; for seconds, write "30s"`,
		`"deploy":{"reboot":false}`:      `; write "never"`,
		`"deploy":{"reboot":"neded"}`:    `; did you mean "needed"?`,
		`"elevate":"sudi"`:               `; did you mean "sudo"?`,
		`"deploy":{"autoRolback":true}`:  `; did you mean "autoRollback"?`,
		`"port":22`:                      "; write ssh.port",
	} {
		problems, err := Check(Contract, []byte(`{`+head+`,"defaults":{},"nodes":[{"name":"web",`+fields+`}]}`))
		if err != nil || len(problems) != 1 || !strings.Contains(problems[0].Text, want) {
			t.Errorf("%s: got %v, %v\nwant %s", fields, problems, err, want)
		}
	}
}
