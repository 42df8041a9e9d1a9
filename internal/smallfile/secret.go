package smallfile

import (
	"fmt"
	"io"
	"strings"
	"sync"
)

// warned holds the paths that Secret has warned about. A command reads its token for every request,
// and a server reads its passwords for every connection.
var warned sync.Map

// Secret returns the content of the secret file at path without its final line breaks. Other white
// space stays, because clients may already use it as a part of the secret. At either end it is
// probably a mistake, so Secret writes a warning, once per path and process.
func Secret(path string, content []byte, warnings io.Writer) string {
	secret := strings.TrimRight(string(content), "\r\n")
	if secret == strings.TrimSpace(secret) {
		return secret
	}

	if _, repeated := warned.LoadOrStore(path, true); !repeated {
		_, _ = fmt.Fprintf(warnings, "Warning: %s begins or ends with white space, which is kept as a part of the value. Remove it unless it is intended.\n", path)
	}
	return secret
}
