package minio

import (
	"cmp"
	"net"

	"hangar.example/hangar.git/services/internal/minioconfig"
)

// closeConsole translates MINIO_BROWSER=off, with which MinIO ignores its console address. Commands
// need the Admin API, so the port stays open on loopback. Unless apply is set, clients may rely on the
// address since release 1.1, and it is only reported.
func (r *reader) closeConsole(apply bool) {
	const browser, variable, flag = "MINIO_BROWSER", "MINIO_CONSOLE_ADDRESS", "console-address"
	if minioconfig.IsOn(cmp.Or(r.vars[browser], "on")) || r.isSet("HANGAR_ADMIN_ADDR") {
		return
	}

	address := cmp.Or(r.flags[flag], r.vars[variable])
	host, _, err := net.SplitHostPort(address)
	if err != nil || host == "localhost" || net.ParseIP(host).IsLoopback() {
		return
	}
	if !apply {
		r.Unsupported = append(r.Unsupported, Unsupported{browser, browser + " is off, but other machines can reach the console at " + address +
			". To keep them out, omit --" + flag + " and " + variable})
		return
	}

	delete(r.flags, flag)
	delete(r.vars, variable)
	r.Notices = append(r.Notices, browser+" is off, so the console and the Admin API listen on a free loopback port instead of "+address+".")
}
