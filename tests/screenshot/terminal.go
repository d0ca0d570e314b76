package screenshot

import (
	"fmt"
	"regexp"
	"strconv"
)

// cell is one character on the screen. Its style is the parameter of the escape sequence that set it, or empty.
type cell struct {
	char  string
	style string
}

// terminal is a screen without a bottom. It knows only the escape sequences that the program uses.
type terminal struct {
	lines       [][]cell
	row, column int
	style       string
}

// token matches an escape sequence or one character.
var token = regexp.MustCompile(`(?s)\x1b\[([?\d;]*)([A-Za-z])|.`)

// replay returns the lines that are left on a terminal after the output.
func replay(output string) ([][]cell, error) {
	t := terminal{lines: [][]cell{nil}}
	for _, found := range token.FindAllStringSubmatch(output, -1) {
		if err := t.handle(found[0], found[1], found[2]); err != nil {
			return nil, err
		}
	}
	for len(t.lines) > 0 && len(t.lines[len(t.lines)-1]) == 0 {
		t.lines = t.lines[:len(t.lines)-1]
	}
	return t.lines, nil
}

func (t *terminal) handle(text, parameter, command string) error {
	switch {
	case text == "\r":
		t.column = 0
	case text == "\n":
		t.row++
		if t.row == len(t.lines) {
			t.lines = append(t.lines, nil)
		}
	case command == "A":
		rows, _ := strconv.Atoi(parameter) // an empty parameter means 1
		t.row = max(0, t.row-max(1, rows))
	case text == "\x1b[K":
		t.eraseRight()
	case text == "\x1b[J":
		t.eraseRight()
		t.lines = t.lines[:t.row+1]
	case text == "\x1b[0m":
		t.style = ""
	case command == "m" && styles[parameter] != "":
		t.style = parameter
	case parameter == "?7":
		// The live view turns wrapping off and on, and leaves nothing on the screen.
	case text[0] < ' ':
		return fmt.Errorf("can't draw the control sequence %q", text)
	default:
		t.put(text)
	}
	return nil
}

func (t *terminal) eraseRight() {
	line := t.lines[t.row]
	t.lines[t.row] = line[:min(len(line), t.column)]
}

func (t *terminal) put(char string) {
	for len(t.lines[t.row]) <= t.column {
		t.lines[t.row] = append(t.lines[t.row], cell{char: " "})
	}
	t.lines[t.row][t.column] = cell{char, t.style}
	t.column++
}
