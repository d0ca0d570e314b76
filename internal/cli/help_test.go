package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
)

// The libraries write a part of these screens, so an update of theirs can change them.
func TestScreensOfHelp(t *testing.T) {
	var check func(cmd *cobra.Command)
	check = func(cmd *cobra.Command) {
		words := strings.Fields(cmd.CommandPath())
		name := "testdata/help/" + strings.Join(words, "-")
		_, short, _ := run(t, append(words[1:], "--help")...)
		screentest.Golden(t, name+".txt", []byte(short))
		if _, all, _ := run(t, append(words[1:], "--help", "all")...); all != short {
			screentest.Golden(t, name+"-all.txt", []byte(all))
		}
		for _, verb := range cmd.Commands() {
			if verb.IsAvailableCommand() {
				check(verb)
			}
		}
	}
	check(Root())
}

func TestHelp(t *testing.T) {
	for _, tt := range []struct {
		args   string
		tail   bool
		groups []string
	}{
		{"--help", false, []string{"Flags"}},
		{"apply --help all", true, []string{"Selection", "Evaluation and build", "Copy", "Activation", "Rollout", "Connection", "Output", "Time limits", "Other"}},
		{"rollback --help all", true, []string{"Selection", "Evaluation and build", "Activation", "Rollout", "Connection", "Output", "Time limits", "Other"}},
		{"exec --help all", true, []string{"Selection", "Command", "Evaluation and build", "Rollout", "Connection", "Output", "Time limits", "Other"}},
		{"check --help all", false, []string{"Selection", "Evaluation and build", "Connection", "Output", "Time limits", "Other"}},
		{"--help all", true, []string{"Selection", "Time limits"}},
		{"apply --help", false, []string{"Common flags"}},
		{"help plan", false, []string{"Common flags"}},
		{"schema --help", false, []string{"Flags"}},
		{"version --help", false, []string{"Flags"}},
	} {
		code, text, _ := run(t, strings.Fields(tt.args)...)
		if code != 0 || strings.Contains(text, "Exit codes:") != tt.tail || strings.Contains(text, "Environment:") != tt.tail {
			t.Errorf("deploy-ssh %s: exit code %d, want exit codes and environment %v:\n%s", tt.args, code, tt.tail, text)
		}
		rest := text
		for _, title := range tt.groups {
			_, after, found := strings.Cut(rest, "\n"+title+":\n")
			if !found {
				t.Errorf("deploy-ssh %s: want the group %q in its place:\n%s", tt.args, title, text)
				break
			}
			rest = after
		}
		if has := strings.Contains(text, "--connect-timeout"); has != slices.Contains(tt.groups, "Time limits") {
			t.Errorf("deploy-ssh %s: limits without their group, or a group without limits:\n%s", tt.args, text)
		}
	}
}

// Every flag has a group, and help fits a terminal.
func TestHelpOfEveryVerb(t *testing.T) {
	for _, cmd := range Root().Commands() {
		cmd.InitDefaultHelpFlag()
		groups := FlagGroups(cmd.LocalFlags())
		seen := 0
		for _, g := range groups {
			g.Flags.VisitAll(func(f *pflag.Flag) {
				if !f.Hidden {
					seen++
				}
				if g.Title == "Other" && f.Name != "help" {
					t.Errorf("%s: --%s has no group; give it one in flagGroups", cmd.Name(), f.Name)
				}
			})
		}
		all := 0
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				all++
			}
		})
		if seen != all {
			t.Errorf("%s: the groups have %d flags, the command %d", cmd.Name(), seen, all)
		}
		_, text, _ := run(t, cmd.Name(), "--help")
		if n := len(regexp.MustCompile(`(?m)^  (-\w,|   ) --`).FindAllString(text, -1)); n == 0 || n > 16 || n < all && !strings.Contains(text, "--help all") {
			t.Errorf("%s: help shows %d of %d flags:\n%s", cmd.Name(), n, all, text)
		}
		_, full, _ := run(t, cmd.Name(), "--help", "all")
		for line := range strings.Lines(text + full) {
			if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > helpWidth {
				t.Errorf("%s: longer than %d: %s", cmd.Name(), helpWidth, line)
			}
		}
	}
	_, text, _ := run(t, "--help")
	for line := range strings.Lines(text) {
		if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > helpWidth {
			t.Errorf("longer than %d: %s", helpWidth, line)
		}
	}
}
