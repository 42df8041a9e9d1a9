package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const manyNodesSection = "many nodes"

// reportManyNodes runs the long form of tests/scale, and publishes its table. A count that exceeds
// its bound is published too, and then reported as an error.
func reportManyNodes(ctx context.Context, o options) (err error) {
	dir, err := os.MkdirTemp("", "hangar-many-nodes")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	file := filepath.Join(dir, "table.md")
	test := exec.CommandContext(ctx, "go", "test", "hangar.example/hangar.git/tests/scale",
		"-count=1", "-timeout=1h", "-run=TestCostsDoNotGrowWithTheCluster", "-table="+file)
	test.Env = append(os.Environ(), "HANGAR_LONG=1")
	test.Stdout = os.Stderr
	test.Stderr = os.Stderr
	failed := test.Run()
	if failed != nil {
		failed = fmt.Errorf("tests/scale: %w", failed)
	}

	results, err := os.ReadFile(file)
	if err != nil {
		return errors.Join(failed, err)
	}
	return errors.Join(failed, o.publish(manyNodesSection, o.caption("messages and bytes, unless a row says otherwise")+string(results)))
}
