package nodemap

import (
	"encoding/json"
	"testing"
)

func TestAutoRollbackInLayersAndInJSON(t *testing.T) {
	const written, stored = `{"goBack":"unless-upgraded"}`, `{"goBack":true,"unlessUpgraded":true}`
	decode := func(text string) (d Deploy) {
		if err := json.Unmarshal([]byte(text), &d); err != nil {
			t.Fatal(err)
		}
		return d
	}
	for _, c := range []struct{ above, below, want string }{
		{written, `{"goBack":false}`, stored},
		{stored, `{}`, stored},
		{`{"goBack":null}`, written, stored},
		{`{"goBack":true}`, written, `{"goBack":true}`},
		{`{"goBack":false}`, written, `{"goBack":false}`},
	} {
		if got, err := json.Marshal(decode(c.above).Over(decode(c.below))); err != nil || string(got) != c.want {
			t.Errorf("%s over %s: got %s, %v; want %s", c.above, c.below, got, err, c.want)
		}
	}
}
