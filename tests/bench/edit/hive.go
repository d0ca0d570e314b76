package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"slices"
	"strings"
)

//go:embed hive.nix
var hiveModuleText string

// notFirst takes the place of the mark on the hosts that an edit of one host leaves alone.
const notFirst = "not-the-first-node"

// hiveModule is [plainModule] with the packages of a server, and with a mark that only the first node gets.
func hiveModule(marks map[change]string) string {
	return strings.NewReplacer(
		"@marked@", marked, "@file@", marks[file], "@service@", marks[service], "@first@", marks[firstHost], "@notFirst@", notFirst,
	).Replace(hiveModuleText)
}

// activatedInHive is [activated], except that only the first node needs the mark of [firstHost].
func (b *bench) activatedInHive(mark string) string {
	if mark == b.marks[firstHost] {
		return activated(mark) + " || " + activated(notFirst)
	}
	return activated(mark)
}

// wholeHive prints two tables. For a service that changes on all nodes, each tool runs at its fastest setting for six
// hosts, and without flags. For a change of one host and for none, only the fastest settings run.
func (b *bench) wholeHive(ctx context.Context, flake string) error {
	b.text, b.proof = hiveModule, b.activatedInHive
	check := []string{b.program, "exec", flake, "--all", "--", "sh", "-c"}
	apply := func(name, program string, flags ...string) way {
		return way{name, slices.Concat([]string{program, "apply", flake, "--all"}, flags), check}
	}
	colmena := func(name string, flags ...string) []way {
		return installed(way{name, slices.Concat([]string{"colmena", "apply", "--config", flake + "/flake.nix"}, flags), check})
	}
	ours := apply("`deploy-ssh apply --all -p 6`", b.program, "-p", "6")
	fastest := append([]way{ours}, colmena("`colmena apply --eval-node-limit 2`", "--eval-node-limit", "2")...)
	all := slices.Concat(fastest, colmena("`colmena apply`"), []way{
		apply("`deploy-ssh apply --all -p 6 --no-eval-cache`", b.program, "-p", "6", "--no-eval-cache"),
		apply("`deploy-ssh apply --all`", b.program),
	})
	if b.other != "" {
		all = append(all, apply("the other program with `-p 6`", b.other, "-p", "6"))
	}
	everyHost, err := b.compare(ctx, benchCase{change: service}, all)
	if err != nil {
		return err
	}
	printCosts(os.Stdout, all, everyHost)

	oneHost, err := b.compare(ctx, benchCase{change: firstHost}, fastest)
	if err != nil {
		return err
	}
	if _, err := b.deploy(ctx, nothing, ours, nil); err != nil { // the last edit may have been colmena's
		return err
	}
	noHost, err := b.compare(ctx, benchCase{change: nothing}, fastest)
	if err != nil {
		return err
	}
	fmt.Println()
	printTimes(os.Stdout, fastest, []row{oneHost, noHost})
	return nil
}
