package report

import (
	"fmt"
	"strings"
)

// Generations names generations by their rising numbers, such as "generations 1-4, 7".
func Generations(numbers []int) string {
	var spans []string
	for i := 0; i < len(numbers); i++ {
		span, first := fmt.Sprint(numbers[i]), i
		for i+1 < len(numbers) && numbers[i+1] == numbers[i]+1 {
			i++
		}
		if i > first {
			span += fmt.Sprintf("-%d", numbers[i])
		}
		spans = append(spans, span)
	}
	if len(numbers) == 1 {
		return "generation " + spans[0]
	}
	return "generations " + strings.Join(spans, ", ")
}

// removals shows which generations an apply would remove.
func (p *page) removals(n Planned) {
	if len(n.RemovedGenerations) > 0 {
		p.line("cleanup", "would remove %s, without collecting garbage", Generations(n.RemovedGenerations))
	}
}
