package flake

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestErrorsNameWhatIsOutsideTheMap(t *testing.T) {
	store := nixtest.New(t)
	const home = `homeConfigurations."ann@laptop" = abort "forced";`
	for _, tt := range []struct{ outputs, on, want string }{
		{someConfigurations + `nodes.web = { };`, "db", "it is in nixosConfigurations, but not in this map"},
		{`darwinConfigurations.mac = abort "forced"; nodes.web.toplevel = 1;`, "mac", "it is in darwinConfigurations"},
		{someConfigurations + `nodes.web = { };`, "wbe", `did you mean "web"?`},
		{home, "", `nodes.laptop.profiles.home = self.homeConfigurations."ann@laptop";`},
	} {
		r := Request{Ref: store.Flake(t, "{ "+tt.outputs+" }")}
		selecting(t, tt.on, "")(&r)
		_, err := Evaluator{Runner: store.Runner}.Evaluate(t.Context(), r)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestMorphIsNamed(t *testing.T) {
	store := nixtest.New(t)
	withFlake := strings.TrimPrefix(store.Flake(t, "{ }"), "path:")
	without := t.TempDir()
	for _, dir := range []string{withFlake, without} {
		if err := os.WriteFile(filepath.Join(dir, MorphFile), []byte("{ }"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, ref := range []string{"path:" + withFlake, "path:" + without, filepath.Join(without, MorphFile)} {
		if _, err := (Evaluator{Runner: store.Runner}).Evaluate(t.Context(), Request{Ref: ref}); !errors.Is(err, ErrMorph) {
			t.Errorf("%s: %v", ref, err)
		}
	}
}

func TestWarningAboutASetOfConfigurations(t *testing.T) {
	store := nixtest.New(t)
	plain := store.Flake(t, `rec { `+someConfigurations+` nodes = { inherit (nixosConfigurations) web db; }; }`)
	withSettings := store.Flake(t, `rec { `+someConfigurations+` nodes = { inherit (nixosConfigurations) web; db.host = "db.example"; }; }`)
	for _, tt := range []struct {
		ref, on string
		warns   bool
	}{{plain, "", true}, {plain, "web", false}, {plain + "#nodes", "", false}, {withSettings, "", false}} {
		r := Request{Ref: tt.ref, ForChange: true, SettingsOnly: true}
		selecting(t, tt.on, "")(&r)
		m, err := Evaluator{Runner: store.Runner}.Evaluate(t.Context(), r)
		if err != nil || (len(m.Evaluation.Warnings) > 0) != tt.warns {
			t.Errorf("%+v: got %q, %v", tt, m.Evaluation.Warnings, err)
		}
	}
}

// The builder's ssh is a script that fails, so nothing is contacted.
func TestWhyNothingCanBuild(t *testing.T) {
	store := nixtest.New(t)
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte("#!/bin/sh\necho 'Connection refused' >&2\nexit 255\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	store.Runner.Env = append(store.Runner.Env, "PATH="+bin+":"+os.Getenv("PATH"))
	builders := [][2]string{{"builders", "ssh://builder.invalid riscv64-linux"}}
	m, err := evaluate(t, store, `let on = platform: more: derivation ({ name = "s"; system = platform; builder = "/bin/sh"; } // more); in { nodes = {
		down.toplevel = on "riscv64-linux" { };
		foreign.toplevel = on "mips64-linux" { };
		feature.toplevel = on "`+nixtest.Platform()+`" { requiredSystemFeatures = [ "gpu" "benchmark" ]; };
		imports.toplevel = import (on "mips64-linux" { });
		importsDown.toplevel = import (on "riscv64-linux" { });
	}; }`, "nodes", func(r *Request) { r.Options, r.Stderr = builders, func() io.Writer { return io.Discard } })
	if err != nil {
		t.Fatal(err)
	}
	down := cause.Cause{Kind: cause.BuilderDown, Subject: "ssh://builder.invalid"}
	want := map[string]cause.Cause{
		"down": down, "importsDown": down,
		"foreign": {Kind: cause.NoBuilder, Subject: "mips64-linux"},
		"imports": {Kind: cause.ForeignImport, Subject: "mips64-linux"},
		"feature": {Kind: cause.MissingFeature, Subject: "gpu"},
	}
	failed, err := Builder{Runner: store.Runner, Roots: t.TempDir(), Options: builders}.Build(t.Context(), m.Nodes[:3]) // the others don't evaluate
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range m.Nodes {
		v, reason := verdict.EvalFailed, n.EvalError
		if err := failed[n.Name]; err != nil {
			v, reason = verdict.BuildFailed, err.Error()
		}
		if got := diagnosis.Builders(v, reason); got != want[n.Name] {
			t.Errorf("%s: got %v, want %v, from\n%s", n.Name, got, want[n.Name], reason)
		}
	}
}
