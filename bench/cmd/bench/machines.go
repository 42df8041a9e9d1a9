package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// startMachines runs three `hangar server` processes, joined by invitations, with replication
// factor 3. Requests go to the first machine.
func startMachines(ctx context.Context, s *side, o options) error {
	const machines = 3
	program := filepath.Join(o.bin, "hangar")
	first := filepath.Join(s.dir, "data-1")
	command := func(args ...string) (string, error) {
		cmd := exec.CommandContext(ctx, program, append(args, "--data", first)...)
		cmd.Env = []string{"HANGAR_ADMIN_TOKEN=" + adminToken}
		out, err := cmd.CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("hangar %s: %w: %s", strings.Join(args, " "), err, out)
		}
		return string(out), nil
	}

	clusterAddrs, err := addresses(ctx, machines)
	if err != nil {
		return err
	}
	if err := s.startOne(ctx, o, first, "HANGAR_CLUSTER_ADDR="+clusterAddrs[0], "HANGAR_WEB_ADDR="); err != nil {
		return err
	}

	for n := 2; n <= machines; n++ {
		invitation, err := command("invite", "--address", clusterAddrs[0])
		if err != nil {
			return err
		}

		at, err := addresses(ctx, 2)
		if err != nil {
			return err
		}

		name := fmt.Sprint("hangar-", n)
		env := append(os.Environ(), "HANGAR_CLUSTER_ADDR="+clusterAddrs[n-1], "HANGAR_S3_ADDR="+at[0], "HANGAR_ADMIN_ADDR="+at[1],
			"HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_OPS_ADDR=")
		join := append(strings.Fields(invitation)[1:], "--zone", name, "--data", filepath.Join(s.dir, fmt.Sprint("data-", n)))
		if err := s.run(ctx, name, env, program, join...); err != nil {
			return err
		}
		if err := s.await(ctx, func() error { return serves(ctx, "http://"+at[1]+"/health") }); err != nil {
			return err
		}
	}

	err = s.await(ctx, func() error {
		list, err := command("machine", "list")
		if err == nil && strings.Count(list, "buckets, keys and layout") != machines {
			err = fmt.Errorf("not all machines keep the control state yet:\n%s", list)
		}
		return err
	})
	if err != nil {
		return err
	}

	if _, err := command("layout", "config", "--copies", fmt.Sprint(machines)); err != nil {
		return err
	}
	_, err = command("layout", "apply", "--yes", "--wait")
	return err
}
