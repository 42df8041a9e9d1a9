// Command images packs Hangar's static binaries into container images: for a single process, and
// for each service. It needs neither Docker nor a registry. With -publish, it pushes the images and
// the chart of a finished release instead.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"time"
)

func main() {
	var b build
	var created int64
	out := flag.String("out", ".", "directory for the archives")
	push := flag.String("push", "", "also push the images to this repository prefix, such as registry.example.org/hangar")
	release := flag.String("publish", "", "build nothing, and push the release in this directory")
	flag.StringVar(&b.programs, "programs", "", "directory of the binaries, with a subdirectory for each architecture")
	flag.StringVar(&b.version, "version", "", "version of the binaries, and tag of the images")
	flag.StringVar(&b.revision, "revision", "", "commit that they were built from")
	flag.StringVar(&b.licence, "licence", "LICENSE", "file with the licence")
	flag.Int64Var(&created, "created", 0, "commit time in Unix seconds, for reproducible images")
	flag.Parse()
	b.created = time.Unix(created, 0).UTC()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	var err error
	if *release != "" {
		err = publish(ctx, *release, *push)
	} else {
		err = run(ctx, b, flag.Args(), *out, *push)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "images:", err)
		os.Exit(1)
	}
}
