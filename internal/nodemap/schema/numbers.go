package schema

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
)

// asInteger rewrites a number such as 10.0 or 1e1 for an integer field. JSON Schema counts those as integers, but
// encoding/json refuses them.
func asInteger(value, field any) (json.Number, bool) {
	number, _ := value.(json.Number)
	if !strings.ContainsAny(string(number), ".eE") || !takesInteger(field) {
		return "", false
	}
	n, err := number.Float64()
	return json.Number(strconv.FormatFloat(n, 'f', 0, 64)), err == nil && n == math.Trunc(n)
}

func takesInteger(schema any) bool {
	entry, _ := schema.(map[string]any)
	if ref, ok := entry["$ref"].(string); ok {
		return takesInteger(definitions()[ruleOf(ref)])
	}
	types, _ := entry["type"].([]any)
	forms, _ := entry["anyOf"].([]any)
	return entry["type"] == "integer" || slices.Contains(types, "integer") || slices.ContainsFunc(forms, takesInteger)
}
