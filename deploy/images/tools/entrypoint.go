package main

import (
	"cmp"
	"context"
	"io"
	"os"
	"syscall"
)

// server is the path of the server binary in MinIO's images. Here it is a link to hangar.
const server = "/usr/bin/minio"

// entrypoint starts the server. The arguments may begin with "minio". Without arguments, it starts
// the server as Bitnami's image does.
func entrypoint(_ context.Context, args []string, _ io.Writer) (err error) {
	if len(args) > 0 && args[0] == "minio" {
		args = args[1:]
	} else if len(args) == 0 {
		if args, err = bitnami("/bitnami"); err != nil {
			return err
		}
	}
	return syscall.Exec(server, append([]string{"minio"}, args...), os.Environ())
}

// bitnami converts the environment variables of Bitnami's image into MinIO's arguments and
// variables. That image stores its data below the directory root, and used /data until 2023.
func bitnami(root string) (args []string, err error) {
	take := func(name, otherwise string) string {
		value := cmp.Or(os.Getenv(name), otherwise)
		err = cmp.Or(err, os.Unsetenv(name)) // otherwise the server reports an unknown variable
		return value
	}

	dir := "/data"
	if _, missing := os.Stat(root); missing == nil { // the directory exists only if a volume is mounted there
		dir = root + "/minio/data"
	}

	args = []string{
		"server", "--address", cmp.Or(os.Getenv("MINIO_ADDRESS"), ":"+take("MINIO_API_PORT_NUMBER", "9000")),
		"--console-address", cmp.Or(os.Getenv("MINIO_CONSOLE_ADDRESS"), ":"+take("MINIO_CONSOLE_PORT_NUMBER", "9001")),
	}
	if take("MINIO_SCHEME", "http") == "https" {
		args = append(args, "--certs-dir", take("MINIO_CERTS_DIR", "/certs"))
	}
	if os.Getenv("MINIO_VOLUMES") == "" {
		args = append(args, take("MINIO_DATA_DIR", dir))
	}

	// Bitnami's default password is public, so only its default user applies.
	hasPassword := anySet("MINIO_ROOT_PASSWORD", "MINIO_SECRET_KEY", "HANGAR_DEFAULT_SECRET_KEY")
	if hasPassword && !anySet("MINIO_ROOT_USER", "MINIO_ACCESS_KEY", "HANGAR_DEFAULT_ACCESS_KEY", "MINIO_CONFIG_ENV") {
		err = cmp.Or(err, os.Setenv("MINIO_ROOT_USER", "minio"))
	}
	return args, err
}

// anySet reports whether one of the variables is set, even to an empty value, or has a _FILE
// variant.
func anySet(names ...string) bool {
	for _, name := range names {
		if _, ok := os.LookupEnv(name); ok || os.Getenv(name+"_FILE") != "" {
			return true
		}
	}
	return false
}
