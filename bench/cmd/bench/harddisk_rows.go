package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"

	"hangar.example/hangar.git/bench/load"
)

// diskRow is a fixed amount of work on simulated hard disks.
type diskRow struct {
	name           string
	objects        stock
	count, clients int
	// prepare is not timed. The second argument of its Work counts the operations of all clients.
	prepare func(*diskRun, diskRow) (load.Work, error)
}

// everything stands for all objects of the server.
var everything stock

func (row diskRow) uploads() bool { return strings.HasPrefix(row.name, "PUT") }

func (row diskRow) touches(objects stock) bool {
	return row.objects == objects || row.objects == everything
}

var (
	diskTiny       = stock{"tiny", 60, 4 * kib}
	diskManyTiny   = stock{"many-tiny", 400, 4 * kib}
	diskSmall      = stock{"small", 60, 128 * kib}
	diskManySmall  = stock{"many-small", 400, 128 * kib}
	diskMedium     = stock{"medium", 24, 4 * mib}
	diskLarge      = stock{"large", 4, 64 * mib}
	diskRepeated   = stock{"repeated", 2, 64 * mib}
	diskConcurrent = stock{"concurrent", 8, 64 * mib}
	diskMultipart  = stock{"multipart", 1, 256 * mib}
)

func putRow(name string, objects stock, clients int) diskRow {
	return diskRow{name, objects, objects.count, clients, (*diskRun).put}
}

// requestRows are ordered so that two restarts give every read a cold cache.
func requestRows() []diskRow {
	return []diskRow{
		putRow("PUT 4 KiB", diskTiny, 1),
		putRow("PUT 4 KiB, 16 clients", diskManyTiny, 16),
		putRow("PUT 128 KiB", diskSmall, 1),
		putRow("PUT 128 KiB, 16 clients", diskManySmall, 16),
		putRow("PUT 4 MiB", diskMedium, 1),
		putRow("PUT 64 MiB", diskLarge, 1),
		{"PUT 64 MiB that is stored already", diskRepeated, diskRepeated.count, 1, (*diskRun).putAgain},
		putRow("PUT 64 MiB, 8 clients", diskConcurrent, 8),
		{"PUT 256 MiB, multipart by the aws cli", diskMultipart, 1, 1, (*diskRun).awsCopy},
		{"GET 4 KiB", diskManyTiny, 80, 1, (*diskRun).get},
		{"GET 128 KiB", diskManySmall, 80, 1, (*diskRun).get},
		{"GET 4 MiB", diskMedium, 24, 1, (*diskRun).get},
		{"GET 64 MiB", diskLarge, 4, 1, (*diskRun).get},
		{"GET 64 MiB, uploaded beside 7 others", diskConcurrent, 2, 1, (*diskRun).get},
		{"GET 64 MiB, 4 clients", diskLarge, 4, 4, (*diskRun).get},
		{"GET 256 MiB, in ranges by the aws cli", diskMultipart, 1, 1, (*diskRun).awsCopy},
		{"GET a range of 8 KiB", diskConcurrent, 60, 1, func(d *diskRun, row diskRow) (load.Work, error) { return row.objects.getRange(d.client), nil }},
	}
}

func maintenanceRows() []diskRow {
	return []diskRow{
		putRow("PUT 128 KiB, 16 clients", diskManySmall, 16),
		putRow("PUT 64 MiB, 8 clients", diskConcurrent, 8),
		{"scrub", everything, 1, 1, func(d *diskRun, _ diskRow) (load.Work, error) {
			return d.command("repair", "scrub", "start", "--wait"), nil
		}},
		{"backup to a second disk", everything, 1, 1, func(d *diskRun, _ diskRow) (load.Work, error) {
			return d.command("backup", d.drive(1), "--new"), nil
		}},
		{"backup to a fast disk", everything, 1, 1, func(d *diskRun, _ diskRow) (load.Work, error) {
			return d.command("backup", d.fastBackup(), "--new"), nil
		}},
		{"cp and sync of a backup, from memory to a second disk", everything, 1, 1, (*diskRun).copyBackup},
		{"GET 64 MiB during a scrub", diskConcurrent, 3, 1, func(d *diskRun, row diskRow) (load.Work, error) {
			if err := d.operator(d.o).do(d.ctx, "repair", "scrub", "start"); err != nil {
				return nil, err
			}
			return d.get(row)
		}},
	}
}

// numbered numbers the operations of all clients with one counter.
func numbered(work load.Work) load.Work {
	var next atomic.Int64
	return func(c, _ int) (int64, int64, error) { return work(c, int(next.Add(1)-1)) }
}

func (d *diskRun) put(row diskRow) (load.Work, error) {
	b := newBodies(row.clients, row.objects.size)
	return func(c, i int) (int64, int64, error) {
		_, err := d.client.Do(http.MethodPut, fmt.Sprintf("%s/%08d", row.objects.prefix, i), "", b.next(c), true)
		return int64(row.objects.size), 0, err
	}, nil
}

// putAgain uploads the content of an existing object under new keys.
func (d *diskRun) putAgain(row diskRow) (load.Work, error) {
	body := newBodies(1, row.objects.size).next(0)
	work := func(_, i int) (int64, int64, error) {
		_, err := d.client.Do(http.MethodPut, fmt.Sprintf("%s/%08d", row.objects.prefix, i), "", body, true)
		return int64(len(body)), 0, err
	}
	_, _, err := work(0, row.count)
	return work, err
}

// get reads each object at most once, and not in the order of the uploads.
func (d *diskRun) get(row diskRow) (load.Work, error) {
	work := row.objects.get(d.client)
	return func(_, i int) (int64, int64, error) { return work(0, i) }, nil
}

// awsCopy runs `aws s3 cp` with its defaults: ten concurrent parts of 8 MiB.
func (d *diskRun) awsCopy(row diskRow) (work load.Work, err error) {
	from, to := "s3://"+bucket+"/"+row.objects.prefix, os.DevNull
	if row.uploads() {
		from, to = filepath.Join(d.dir, "upload"), from
		err = os.WriteFile(from, newBodies(1, row.objects.size).next(0), 0o600)
	}
	return func(int, int) (int64, int64, error) {
		cmd := exec.CommandContext(d.ctx, "aws", "--endpoint-url", "http://"+d.client.Host, "--region", region, "s3", "cp", "--only-show-errors", from, to)
		cmd.Env = peerEnv(d.side, "AWS_ACCESS_KEY_ID="+keyID, "AWS_SECRET_ACCESS_KEY="+secret)
		cmd.Stderr = os.Stderr
		return int64(row.objects.size), 0, cmd.Run()
	}, err
}

// command runs a hangar command that reads all objects.
func (d *diskRun) command(args ...string) load.Work {
	return func(int, int) (int64, int64, error) { return d.stored, 0, d.operator(d.o).do(d.ctx, args...) }
}

// fastBackup returns a backup destination outside the simulated disks.
func (d *diskRun) fastBackup() string { return filepath.Join(d.dir, "backup") }

// copyBackup measures how fast the second disk can take the files of a backup, without Hangar.
func (d *diskRun) copyBackup(diskRow) (load.Work, error) {
	err := d.operator(d.o).do(d.ctx, "backup", d.fastBackup(), "--new")

	return func(int, int) (int64, int64, error) {
		cmd := exec.CommandContext(d.ctx, "cp", "-r", d.fastBackup(), filepath.Join(d.drive(1), "copy"))
		cmd.Stderr = os.Stderr
		return d.stored, 0, errors.Join(cmd.Run(), d.sync())
	}, err
}
