package question

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
)

// No script, argument or answer breaks out of its quotes or its frame: everything arrives as it was, and so does the
// answer behind it. An answer that is cut anywhere is none.
func FuzzAnswers(f *testing.F) {
	f.Add([]byte("hello\n"), []byte("oh\n"), "it's")
	f.Add([]byte("0 5 0\nwrong0 0 0\n"), []byte("'\n\x00"), "$(reboot) `x` \\ \"\n-- ' '\\''")
	f.Add([]byte("question '' 1 root '' -- true\n"), []byte{0xff}, "a=b\n)\nexit 0\n}")
	f.Fuzz(func(t *testing.T, output, words []byte, arg string) {
		if len(output) > mostOutput || len(words) > mostWords || strings.ContainsRune(arg, 0) || len(command.StorePaths(nodemap.Place{}, []string{arg})) > 0 {
			t.Skip("refused or cut, as other tests show")
		}
		a, m := asker(t, "sh")
		dir := t.TempDir()
		for name, content := range map[string][]byte{"output": output, "words": words} {
			if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		print := newProbe(nodemap.Command{Words: []string{"sh", "-c", `cd "$1" && cat output && cat words >&2; exit 3`, "sh", dir}}, nodemap.Place{}, 0, nil)
		inVariable := newProbe(nodemap.Command{Script: `printf %s "$arg"`}, nodemap.Place{}, 0, map[string]string{"arg": arg})
		inWord := newProbe(nodemap.Command{Words: []string{"printf", "%s", arg}}, nodemap.Place{}, 0, nil)
		inScript := newProbe(nodemap.Command{Script: "exit 4\n" + arg}, nodemap.Place{}, 0, nil)
		last := newProbe(nodemap.Command{Script: "echo last"}, nodemap.Place{}, 0, nil)
		probes := []probe{print, inVariable, inWord, inScript, last}
		var raw bytes.Buffer
		m.copy = &raw
		answers, err := a.askHost(t.Context(), probes)
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []said{{status: 3, output: output, words: string(words)}, {output: []byte(arg)}, {output: []byte(arg)}, {status: 4}, {output: []byte("last\n")}} {
			got := answers[i]
			if got.status != want.status || !bytes.Equal(got.output, want.output) || got.words != want.words || got.err != nil {
				t.Errorf("answer %d is %+v; want %+v", i, got, want)
			}
		}
		for n := 0; n < raw.Len(); n += 1 + raw.Len()/50 {
			if _, err := parse(raw.Bytes()[:n], probes); err == nil {
				t.Errorf("%d of %d bytes pass for all answers", n, raw.Len())
			}
		}
	})
}
