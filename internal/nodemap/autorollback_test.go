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

func TestUpgradeFieldsOfAStep(t *testing.T) {
	for written, want := range map[string]string{
		`{"name":"a","goBack":true}`:                       `{"name":"a","goBack":true}`,
		`{"name":"a","goBack":"unless-upgraded"}`:          `{"name":"a","goBack":true,"unlessUpgraded":true}`,
		`{"name":"a","goBack":true,"unlessUpgraded":true}`: `{"name":"a","goBack":true,"unlessUpgraded":true}`,
		`{"name":"a","goBack":null,"onUpgrade":null}`:      `{"name":"a"}`,
		`{"name":"a","onUpgrade":false,"on":"deployer"}`:   `{"name":"a","on":"deployer"}`,
		`{"name":"a","onUpgrade":true}`:                    `{"name":"a","onUpgrade":["*"]}`,
		`{"name":"a","onUpgrade":["redis-*"]}`:             `{"name":"a","onUpgrade":["redis-*"]}`,
	} {
		var step Step
		if err := json.Unmarshal([]byte(written), &step); err != nil {
			t.Fatal(err)
		}
		if got, err := json.Marshal(step); err != nil || string(got) != want {
			t.Errorf("%s: got %s, %v; want %s", written, got, err, want)
		}
	}
	if err := json.Unmarshal([]byte(`{"name":"a","later":1}`), new(Step)); err == nil {
		t.Error("a field of a later release was dropped")
	}
}
