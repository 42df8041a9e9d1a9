package diskstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/services/standalone/internal/importer/miniodisks"
)

// Folders splits arguments into the leading directories and the bucket names that follow them. Only
// the first directory may be given without a slash.
func Folders(args []string) (folders, buckets []string) {
	for i, arg := range args {
		if strings.Contains(arg, "://") {
			return nil, args
		}
		info, err := os.Stat(arg)
		if !strings.ContainsRune(arg, filepath.Separator) && arg != "." && arg != ".." && (i > 0 || err != nil || !info.IsDir()) {
			return args[:i], args[i:]
		}
	}
	return args, nil
}

// driveRange matches MinIO's notation for a range of drives, as in /mnt/disk{1...4}.
var driveRange = regexp.MustCompile(`\{(\d+)\.\.\.(\d+)\}`)

// Expand returns the directories that an argument with drive ranges stands for.
func Expand(arg string) (all []string, err error) {
	const limit = 4096
	at := driveRange.FindStringSubmatchIndex(arg)
	if at == nil {
		return []string{arg}, nil
	}

	low, high := arg[at[2]:at[3]], arg[at[4]:at[5]]
	first, err := strconv.Atoi(low)
	last, err2 := strconv.Atoi(high)
	if err != nil || err2 != nil || last < first || last-first >= limit {
		return nil, fmt.Errorf("%s is not a valid ascending range of at most 4096 numbers", arg[at[0]:at[1]])
	}

	for n := first; n <= last; n++ {
		rest, err := Expand(fmt.Sprintf("%s%0*d%s", arg[:at[0]], len(low), n, arg[at[1]:]))
		if all = append(all, rest...); err != nil || len(all) > limit {
			return nil, errors.Join(err, fmt.Errorf("%s names too many directories", arg))
		}
	}
	return all, nil
}

// Open starts a store on the given directories. Each directory is a drive, or has one subdirectory
// for each drive. The master key is the value of MINIO_KMS_SECRET_KEY.
func Open(folders []string, master string) (*Store, error) {
	key, err := miniodisks.ParseKey(master)
	if err != nil {
		return nil, err
	}

	var drives []miniodisks.Drive
	add := func(dir string) { drives = append(drives, miniodisks.Drive{Name: dir, FS: os.DirFS(dir)}) }
	for _, arg := range folders {
		dirs, err := Expand(arg)
		if err != nil {
			return nil, err
		}

		for _, dir := range dirs {
			inside, err := glob.In(dir, "*", ".minio.sys", "format.json")
			if _, missing := os.Stat(filepath.Join(dir, ".minio.sys")); missing == nil || err != nil || len(inside) == 0 {
				add(dir)
				continue
			}
			for _, file := range inside {
				add(filepath.Dir(filepath.Dir(file)))
			}
		}
	}

	disks, err := miniodisks.Open(drives, key)
	if err != nil {
		return nil, err
	}
	return New(disks)
}
