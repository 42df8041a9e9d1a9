package main

import (
	"archive/tar"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// toolboxFolder is the directory that debian.sh fills, beside the binaries of a processor.
const toolboxFolder = "toolbox"

// toolboxFiles lists the files in toolboxFolder, with their paths and modes in the image.
var toolboxFiles = []struct {
	name, path string
	mode       int64
}{
	{"bash", "usr/bin/bash", 0o755},
	{"busybox", "usr/bin/busybox", 0o755},
	{"ca-certificates.crt", "etc/ssl/certs/ca-certificates.crt", 0o644},
	{"NOTICE", "NOTICE", 0o644},
}

// applets are the commands of BusyBox that the image offers.
const applets = `[ awk base64 basename cat chgrp chmod chown cmp cp cut date dd df diff dirname du echo egrep env expr false fgrep find
	grep groups gunzip gzip head hostname id kill ln ls md5sum mkdir mkfifo mktemp mv nc netstat nproc nslookup od pidof printf ps pwd readlink
	realpath rm rmdir sed seq sha1sum sha256sum sleep sort stat sync tail tar tee test timeout touch tr true uname uniq unzip vi wc wget which
	whoami xargs yes`

// toolbox returns the layer with the commands that Compose files call in MinIO's image. As in that
// image, sh is Bash.
func (l *layers) toolbox(b build, processor string) (v1.Layer, error) {
	return l.once(toolboxFolder, func() ([]byte, error) {
		var files []file
		for _, dir := range []string{"etc/", "etc/ssl/", "etc/ssl/certs/", "root/", "usr/", "usr/bin/"} {
			files = append(files, file{Header: tar.Header{Name: dir, Typeflag: tar.TypeDir, Mode: 0o755}})
		}

		// A Compose file may choose any user, and a new volume inherits the mode of this directory.
		files = append(files, file{Header: tar.Header{Name: "data/", Typeflag: tar.TypeDir, Mode: 0o777}})
		for _, f := range toolboxFiles {
			content, err := os.ReadFile(filepath.Join(b.programs, processor, toolboxFolder, f.name))
			if err != nil {
				return nil, err
			}
			files = append(files, file{tar.Header{Name: f.path, Mode: f.mode}, content})
		}

		// Docker takes HOME from /etc/passwd, and MinIO's certificates are in /root/.minio/certs.
		files = append(files, file{tar.Header{Name: "etc/passwd", Mode: 0o644}, []byte("root:x:0:0:root:/root:/bin/sh\n")},
			file{tar.Header{Name: "etc/group", Mode: 0o644}, []byte("root:x:0:\n")})
		link := func(name, target string) {
			files = append(files, file{Header: tar.Header{Name: name, Typeflag: tar.TypeSymlink, Linkname: target}})
		}
		link("bin", "usr/bin")
		link("usr/bin/sh", "bash")
		link("usr/bin/minio", "/hangar")
		for _, name := range []string{"curl", "mc", "docker-entrypoint.sh"} {
			link("usr/bin/"+name, "/minio-tools")
		}

		for name := range strings.FieldsSeq(applets) {
			link("usr/bin/"+name, "busybox")
		}
		return b.archive(files...)
	})
}
