package probe

import "testing"

func TestATextReachesAProgramWhole(t *testing.T) {
	// This limit lets no file grow, as a full disk does.
	const fullDisk, long = `trap '' XFSZ; ulimit -f 0; `, `text=$(head -c 200000 /dev/zero | tr '\0' x); `
	check(t, "filter.sh", example{}, []example{
		{name: "what the shell might expand", call: `(exec_with_input 'a\x2d $HOME *
END' cat)`, want: `a\x2d $HOME *; END`},
		{name: "a long text", call: long + `(exec_with_input "$text" wc -c)`, want: "200001"},
		{name: "on a full disk", call: long + `(` + fullDisk + `exec_with_input "$text" wc -c) 2>/dev/null`, want: "200001"},
		{name: "the program fails", call: `(exec_with_input a sh -c 'echo once; exit 3'); echo $?`, want: "once; 3"},
	})
}
