package osfile

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/windows"
)

// Identity returns a text that a file keeps when it is renamed or mounted elsewhere, and that a copy made
// file by file does not have. On Windows it is the file index, because copies can keep the creation time.
func Identity(path string) (string, error) {
	f, err := open(path, windows.FILE_READ_ATTRIBUTES, windows.OPEN_EXISTING)
	if err != nil {
		return "", err
	}
	var info windows.ByHandleFileInformation
	err = os.NewSyscallError("GetFileInformationByHandle", windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info))
	return fmt.Sprintf("index %08x%08x", info.FileIndexHigh, info.FileIndexLow), errors.Join(err, f.Close())
}
