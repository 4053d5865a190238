//go:build !linux

package main

import "errors"

func measure(*options) error { return errors.New("measuring needs Linux") }
