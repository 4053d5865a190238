package s3

import (
	"flag"
	"testing"
)

var withRestore = flag.Bool("restore", false, "run TestStockClientsThroughARestore")

// TestStockClientsThroughARestore gives a bucket to TestRestoreFromTheBucket, which is in the module of the stock
// clients and cannot import this package.
func TestStockClientsThroughARestore(t *testing.T) {
	if !*withRestore {
		t.Skip("needs -restore")
	}
	Start(t).runCompat(t, "TestRestoreFromTheBucket")
}
