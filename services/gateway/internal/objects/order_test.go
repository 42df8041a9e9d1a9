package objects

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/fileorder"
)

// fileOrder lists the files of the package from the bottom up.
var fileOrder = strings.Fields(`
	attributes earlyids api errors convert hashed config settings storage fence
	encryption uploadid sealing sealtags info conditions cleanup quota streams changerecorder committer replacement versionchange commit
	get original alter delete deletion cleanupbatch deletemany replica put copy upload partcopy complete list listversions forcedelete
	reencrypt sealold pointintime rewind pointintimepage session service`)

func TestFilesReferOnlyToEarlierFiles(t *testing.T) {
	fileorder.Check(t, ".", fileOrder)
}
