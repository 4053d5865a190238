//go:build !linux

package process

import "os"

func streamID(*os.File) string { return "" }
