// Package edits compares misspelled names with right ones.
package edits

// Distance returns how many items must be inserted, deleted or replaced to get from a to b (Levenshtein distance). It
// takes time proportional to the product of the lengths.
func Distance[T comparable](a, b []T) int {
	row := make([]int, 0, 64) // distances between the current prefix of a and each prefix of b
	for j := range len(b) + 1 {
		row = append(row, j)
	}
	for i := range a {
		diagonal := row[0]
		row[0] = i + 1
		for j := range b {
			d := diagonal
			if a[i] != b[j] {
				d = 1 + min(diagonal, row[j], row[j+1])
			}
			diagonal, row[j+1] = row[j+1], d
		}
	}
	return row[len(b)]
}
