package minio

import (
	"fmt"
	"strings"
	"testing"
)

func TestEnvFileNeverLeavesTheDefaultPassword(t *testing.T) {
	const password = "MINIO_ROOT_PASSWORD=password"
	for text, user := range map[string]string{
		"# old Mac\rMINIO_ROOT_USER=anna\r" + password:                                       "anna",
		"\ufeffMINIO_ROOT_USER=anna\r\n" + password:                                          "anna",
		"export\tMINIO_ROOT_USER = anna\n" + password:                                        "anna",
		"MINIO_ROOT_USER=anna # the admin\n" + password:                                      "anna # the admin", // as in MinIO
		"MINIO_ROOT_USER: anna\nMINIO_ROOT_PASSWORD: password":                               "",
		"# caf\xE9\nMINIO_ROOT_USER=anna\n" + password:                                       "anna",
		"MINIO_ROOT_USER=ren\xE9\n" + password:                                               "",
		strings.Join(strings.Split("# UTF-16\nMINIO_ROOT_USER=anna\n"+password, ""), "\x00"): "",
		"set MINIO_ROOT_USER=anna\nset " + password:                                          "",
	} {
		s, err := Read([]string{"server", "/data"}, []string{"MINIO_CONFIG_ENV_FILE=" + secret(t, text)})
		if (err != nil) != (user == "") {
			t.Errorf("%q: %v", text, err)
		} else if err == nil && (s.env(accessKey) != user || strings.Contains(fmt.Sprint(s.Notices), "part of the value") != strings.Contains(user, "#")) {
			t.Errorf("%q: user %q, notices %q", text, s.env(accessKey), s.Notices)
		}
	}
}
