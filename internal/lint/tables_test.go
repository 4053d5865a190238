package lint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestTableRowsHaveTheCellsOfTheirHeader finds unescaped pipes in the tables of all pages, generated or not. A pipe
// ends a cell even inside a code span.
func TestTableRowsHaveTheCellsOfTheirHeader(t *testing.T) {
	checked := 0
	for _, pattern := range []string{"*.md", "*/*.md", "*/*/*.md"} {
		pages, err := filepath.Glob(filepath.Join(root(t), pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			header, fenced := 0, false // header is the number of pipes in the first row of the current table
			for i, line := range strings.Split(string(text), "\n") {
				line = strings.TrimSpace(line)
				fenced = fenced != strings.HasPrefix(line, "```")
				pipes := strings.Count(line, "|") - strings.Count(line, `\|`)
				switch {
				case fenced || !strings.HasPrefix(line, "|"):
					header = 0
				case header == 0:
					header = pipes
				case pipes != header:
					t.Errorf(`%s:%d has %d cells, but its header has %d; write a pipe inside a cell as \|`, page, i+1, pipes-1, header-1)
				default:
					checked++
				}
			}
		}
	}
	if checked < 500 {
		t.Errorf("found only %d rows", checked)
	}
}
