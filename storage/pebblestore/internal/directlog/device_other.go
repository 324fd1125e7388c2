//go:build !linux

package directlog

import "errors"

func probe(string) (device, error) { return nil, errors.New("asynchronous syncs need Linux") }
