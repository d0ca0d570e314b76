package nix_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// A node as a map may have it, and pieces that people put into wrong places.
const (
	goodNode = `{"host":"h","tags":["t"],"expect":{"hostName":"x"},"ignoreUnits":["a-*"],"facts":{"f":{"run":"x","args":["A"]}},
		"secrets":{"a":{"age":"/a","mode":"0400","owner":"x","restartUnits":["a.service"]},"b":{"secret":"a"},"c":{"command":["x","y"]}},
		"before":[{"name":"a","run":["x","y"],"stdin":["p",{"secret":"a"}],"when":{"port":80}},
			{"name":"b","put":{"path":"/a","text":{"file":"/x"},"mode":"0600"}},
			{"name":"c","check":{"fact":"f","equals":{"a":[1,null]},"args":{"A":"x"}}}]}`
	pieces = `[null,5,-1,1.5,"","x","a b","/x",[],{},["x"],[5],[null],true,{"age":"/x"},{"secret":"b"},{"file":"/a","age":"/b"},{"run":"x"},{"name":"q"},[{"secret":"b"}]]`
)

// Nix and Go judge random maps alike, and Go can read what they admit.
func TestRandomMaps(t *testing.T) {
	r := rand.New(rand.NewPCG(1+tooltest.Seed(t), 2))
	piece := func() any {
		all := parsed(t, pieces).([]any)
		return all[r.IntN(len(all))]
	}
	var change func(any) any
	change = func(v any) any {
		switch v := v.(type) {
		case map[string]any:
			names := slices.Sorted(maps.Keys(v))
			if len(names) == 0 || r.IntN(4) == 0 {
				v[[]string{"age", "file", "name", "run", "secrets", "a/b", "x"}[r.IntN(7)]] = piece()
				return v
			}
			name := names[r.IntN(len(names))]
			v[name] = change(v[name])
			return v
		case []any:
			if len(v) > 0 && r.IntN(4) > 0 {
				i := r.IntN(len(v))
				v[i] = change(v[i])
				return v
			}
		}
		return piece()
	}
	var all []any
	for range 300 {
		node := change(parsed(t, goodNode)).(map[string]any)
		node["toplevel"] = 1
		all = append(all, map[string]any{"nodes": map[string]any{"web": node}})
	}
	text, err := json.Marshal(all)
	file := filepath.Join(t.TempDir(), "maps.json")
	if err == nil {
		err = os.WriteFile(file, text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	out, err := eval(t, nixtest.New(t), fmt.Sprintf(`builtins.map (nodes: let made = (contract nodes).map; in { contract = made; problems = (import %s/validate.nix).contract made; })
		(builtins.fromJSON (builtins.readFile %s))`, dirOf(t), file))
	if err != nil {
		t.Fatal(err)
	}
	var judged []struct {
		Contract json.RawMessage
		Problems []any
	}
	if err := json.Unmarshal([]byte(out), &judged); err != nil {
		t.Fatal(err)
	}
	good := 0
	for i, j := range judged {
		problems, err := schema.Check(schema.Contract, j.Contract)
		if err != nil {
			t.Fatal(err)
		}
		var read struct {
			Nodes    []nodemap.Node
			Problems []any
		}
		if len(problems) == 0 {
			stored, renameErr := schema.WithStoredNames(schema.Contract, j.Contract)
			err = cmp.Or(renameErr, json.Unmarshal(stored, &read))
		}
		admitted := len(problems)+len(read.Problems) == 0
		if err != nil || admitted != (len(j.Problems) == 0) {
			t.Errorf("%v\nGo: %v %v %v\nNix: %v", all[i], err, problems, read.Problems, j.Problems)
		}
		if admitted {
			good++
		}
	}
	if good < 20 || good > 280 {
		t.Errorf("%d of 300 maps are good, so that one answer is hardly tried", good)
	}
}

func parsed(t *testing.T, text string) any {
	t.Helper()
	var value any
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}
