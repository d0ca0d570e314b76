// Package screenshot draws what a program's output leaves on a terminal.
package screenshot

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// styles maps the parameters of escape sequences to SVG attributes.
var styles = map[string]string{
	"1":  `fill="#ffffff" font-weight="bold"`,
	"31": `fill="#ff7b72"`,
	"32": `fill="#56d364"`,
	"33": `fill="#e3b341"`,
}

// The sizes are in pixels. The usual monospace fonts are about 0.6 times as wide as they are high.
const (
	fontSize   = 14
	charWidth  = 8.5
	lineHeight = 19
	margin     = 16
)

// SVG returns a picture of the terminal after the output, with one line of SVG for each line of text.
func SVG(output string, columns int) (string, error) {
	lines, err := replay(output)
	if err != nil {
		return "", err
	}
	var wrapped [][]cell
	for _, line := range lines {
		if len(line) == 0 {
			wrapped = append(wrapped, nil)
		}
		wrapped = slices.AppendSeq(wrapped, slices.Chunk(line, columns))
	}

	width := int(float64(columns)*charWidth) + 2*margin
	height := len(wrapped)*lineHeight + 2*margin
	var svg strings.Builder
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d">`+"\n", width, height)
	svg.WriteString(`<rect width="100%" height="100%" rx="8" fill="#161b22"/>` + "\n")
	fmt.Fprintf(&svg, `<g font-family="Menlo, 'DejaVu Sans Mono', Consolas, monospace" font-size="%d" fill="#c9d1d9">`+"\n", fontSize)
	for row, line := range wrapped {
		fmt.Fprintf(&svg, `<text x="%d" y="%d" xml:space="preserve">%s</text>`+"\n", margin, margin+fontSize+row*lineHeight, spans(line))
	}
	svg.WriteString("</g>\n</svg>\n")
	return svg.String(), nil
}

// spans returns the text of a line, with a tspan around each run of styled characters.
func spans(line []cell) string {
	var all strings.Builder
	for len(line) > 0 {
		style, text := line[0].style, ""
		for len(line) > 0 && line[0].style == style {
			text += html.EscapeString(line[0].char)
			line = line[1:]
		}
		if style != "" {
			text = "<tspan " + styles[style] + ">" + text + "</tspan>"
		}
		all.WriteString(text)
	}
	return all.String()
}
