// Command bench measures Hangar beside the floor: the same HTTP edge with
// signature check and MD5 but no storage. Both run at the same time on this
// machine and take turns, so that their ratio means something even where
// absolute figures do not. It measures other stores in the same way.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"hangar.example/hangar.git/bench/internal/harddisk"
)

func main() {
	var o options
	flag.StringVar(&o.bin, "bin", "bin", "where the binaries are")
	flag.StringVar(&o.dir, "dir", "", "where to keep data (default: a temporary directory)")
	flag.DurationVar(&o.turn, "turn", 0, "length of a turn (default 3s; with -report 8s; with -faults 15s before a fault and as long with it)")
	flag.IntVar(&o.rounds, "rounds", 3, "turns of each side per workload; the median counts")
	flag.StringVar(&o.ops, "ops", "", "address at which hangar serves profiles while it is measured")
	flag.Func("only", "run only workloads whose name matches this expression", func(text string) (err error) {
		o.only, err = regexp.Compile(text)
		return err
	})
	flag.StringVar(&o.peers, "peers", "", "compare with other stores, whose binaries are in this folder")
	flag.StringVar(&o.servers, "servers", "", "compare only servers whose name matches this expression, also with -faults or -for")
	flag.StringVar(&o.write, "write", "", "with -report, -visitors or -idle: also write the tables into these pages, separated by commas")
	flag.DurationVar(&o.long, "for", 0, "measure memory instead, under a mixed load of this length")
	flag.DurationVar(&o.steady, "steady", 0, "measure how long single small writes take instead, under an even load of this length")
	flag.DurationVar(&o.idle, "idle", 0, "measure the CPU use and memory of idle processes instead, after a rest of this length")
	flag.IntVar(&o.slow, "slow", 0, "measure the memory of processes instead, while this many slow clients upload and download")
	flag.IntVar(&o.visitors, "visitors", 0, "measure small reads instead, beside this many slow streams and a quarter as many paused ones, and beside as many slow uploads as paused streams")
	faults := flag.Bool("faults", false, "measure three nodes instead of which one is killed, paused or slowed down")
	scrub := flag.Bool("scrub", false, "measure reads beside a scrub instead")
	polls := flag.Bool("polls", false, "measure polls of K2V instead")
	cluster := flag.Bool("cluster", false, "measure separate processes beside one process instead")
	sealed := flag.Bool("sealed", false, "measure a server that encrypts objects beside one that does not")
	copies := flag.Bool("copies", false, "measure large uploads with three copies beside a floor that only writes three copies")
	targets := flag.Bool("targets", false, "measure small writes while targets of events hear of them")
	report := o.reportFlags()
	serveDisk := flag.String(harddisk.ServeFlag, "", "internal: serve a simulated hard disk in this directory")
	flag.Parse()
	if flag.NArg() > 0 {
		exit(serveOwn(flag.Args()))
	}
	if *serveDisk != "" {
		exit(harddisk.Serve(*serveDisk))
	}
	if o.write != "" && !*report && o.visitors == 0 && o.idle == 0 {
		exit(errors.New("-write needs -report, -visitors or -idle: the page has no table for other modes"))
	}

	what, turn := run, 3*time.Second
	switch {
	case *report:
		what, turn = runPage, 8*time.Second
		o.idle = cmp.Or(o.idle, 45*time.Second)
	case *scrub:
		what = runScrub
	case *cluster:
		o.servers = cmp.Or(o.servers, "^Hangar")
		what = runPeers
	case *copies:
		what = runCopies
	case *targets:
		what = runTargets
	case *sealed:
		what = runSealed
	case *polls:
		what = runPolls
	case *faults:
		what, turn = runFaults, 15*time.Second
	case o.long > 0:
		what = runLong
	case o.visitors > 0:
		what, turn = runVisitors, visitorsTurn
	case o.slow > 0:
		what = runSlow
	case o.idle > 0:
		what = runIdle
	case o.steady > 0:
		what = runSteady
	case o.peers != "" || o.servers != "":
		what = runPeers
	}
	o.turn = cmp.Or(o.turn, turn)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.within(ctx, what)
	stop()
	exit(err)
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// reportFlags defines the flag -report and its settings.
func (o *options) reportFlags() (report *bool) {
	flag.StringVar(&o.sections, "sections", "", "with -report: measure only sections whose name matches this expression")
	flag.IntVar(&o.space, "space", 16, "with -report: GiB that put and mixed may write to the disk in a round, except under warp itself; turns end early at this limit")
	flag.IntVar(&o.stock, "stock", 32, "with -report: objects of 10 MiB that get and mixed read")
	flag.IntVar(&o.listed, "listed", 2000, "with -report: objects that list reads, 500 per prefix")
	flag.IntVar(&o.refill, "refill", 600, "with -report: MiB of large objects on the replaced disk; needs four times as much memory")
	flag.IntVar(&o.objects, "objects", 10_000_000, "with -report: objects in the large store, which is compared with one of a hundredth as many")
	flag.IntVar(&o.parquetRows, "parquet-rows", 2_500_000, "with -report: rows in the file that DuckDB reads, of about 100 bytes each")
	flag.Float64Var(&o.share, "share", 0.05, "with -report: the share of a core for each process in the section scaling; at least 0.05")
	return flag.Bool("report", false, "measure all tables of docs/performance.md and bench/README.md")
}

// within does what in o.dir, or in a directory that is gone afterwards.
func (o options) within(ctx context.Context, what func(context.Context, options) error) error {
	if o.dir == "" {
		dir, err := os.MkdirTemp("", "hangar-bench-")
		if err != nil {
			return err
		}
		o.dir = dir
		defer func() { _ = os.RemoveAll(dir) }() // left behind, it harms nobody
	}
	for _, path := range []*string{&o.bin, &o.dir, &o.peers} {
		if *path == "" {
			continue
		}
		var err error
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return err
	}
	if err := errors.Join(evictBinaries(o.bin), evictBinaries(o.peers)); err != nil {
		return err
	}

	version, err := output(ctx, filepath.Join(o.bin, "hangar"), "--version")
	if err != nil {
		return fmt.Errorf("%w: run `make build` first", err)
	}
	o.build = version
	return what(ctx, o)
}
