package docs

import "slices"

// mergeRows joins the rows that differ only in their first cell, at the place of the first such row.
func mergeRows(rows [][]string) [][]string {
	var merged [][]string
	for _, row := range rows {
		same := slices.IndexFunc(merged, func(other []string) bool { return slices.Equal(other[1:], row[1:]) })
		if same < 0 {
			merged = append(merged, slices.Clone(row))
			continue
		}
		merged[same][0] += ", " + row[0]
	}
	return merged
}
