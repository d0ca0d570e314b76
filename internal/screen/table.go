package screen

import (
	"cmp"
	"math"
	"strings"
)

// Unlimited is a width that every row fits.
const Unlimited = math.MaxInt

// Table formats rows as columns that are two blanks apart, in lines up to width; 0 means 80.
// Cells that don't fit go to the next line. They stay whole, because a cut name is useless.
func Table(rows [][]string, width int) string {
	const gap, under = "  ", "    "
	width = cmp.Or(width, DefaultWidth)
	widths := columnWidths(rows)
	var b strings.Builder
	for _, row := range rows {
		line, pad := row[0], widths[0]-Columns(row[0])
		for i, cell := range row[1:] {
			n, beside := Columns(cell), line+strings.Repeat(" ", pad)+gap
			if Columns(beside)+n > width {
				b.WriteString(strings.TrimRight(line, " ") + "\n")
				beside = under
			}
			line, pad = beside+cell, widths[i+1]-n
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}

func columnWidths(rows [][]string) (widths []int) {
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], Columns(cell))
		}
	}
	return widths
}
