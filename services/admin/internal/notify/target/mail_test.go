package target

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// postfixSettings offer STARTTLS with a self-signed certificate, as Debian's default does, and
// refuse an unqualified greeting, as public servers do. Without a queue manager, mail stays queued.
const postfixSettings = `compatibility_level = 3.6
myhostname = mail.home.test
mydestination = home.test
inet_protocols = ipv4
alias_maps =
local_recipient_maps = inline:{owner=yes}
smtpd_peername_lookup = no
smtpd_tls_security_level = may
smtpd_tls_cert_file = $DIR/cert.pem
smtpd_tls_key_file = $DIR/key.pem
smtpd_helo_restrictions = reject_non_fqdn_helo_hostname
`

const postfixServices = `127.0.0.1:$PLAIN inet n - n - - smtpd
127.0.0.1:$SECURE inet n - n - - smtpd -o smtpd_tls_wrappermode=yes
cleanup unix n - n - 0 cleanup
rewrite unix - - n - - trivial-rewrite
tlsmgr unix - - n - 1 tlsmgr
`

func TestPostfix(t *testing.T) {
	postfix := program(t, "postfix")
	if os.Getuid() != 0 {
		t.Skip("Postfix needs root")
	}

	// Postfix's own user must reach the queue, which the directories of a test do not allow.
	queue := require.Value(os.MkdirTemp("/tmp", "postfix"))(t)
	t.Cleanup(func() { os.RemoveAll(queue) })
	require.NoError(t, os.Chmod(queue, 0o755))

	b := startBroker(t, func(b *broker) *exec.Cmd {
		b.file("main.cf", postfixSettings+"queue_directory = "+queue+"\ndata_directory = "+queue+"/data\n")
		b.file("master.cf", postfixServices)
		if out, err := exec.Command(postfix, "-c", b.dir, "check").CombinedOutput(); err != nil {
			t.Fatalf("postfix check: %v, want it to create the queue:\n%s", err, out)
		}
		daemons := require.Value(exec.Command(program(t, "postconf"), "-dh", "daemon_directory").Output())(t)
		return exec.Command(filepath.Join(strings.TrimSpace(string(daemons)), "master"), "-c", b.dir, "-d")
	})

	for address, wants := range map[string][]string{
		"smtp://127.0.0.1:$PLAIN?to=closed@home.test,owner@home.test": {"User unknown", ""},
		"smtp://127.0.0.1:$PLAIN?to=owner@home.test&helo=attic":       {"fully-qualified"},
		"smtp://127.0.0.1:$PLAIN?to=owner@home.test&verify=on":        {"verify=off"},
		"smtps://127.0.0.1:$SECURE?to=owner@home.test":                {"verify=off"},
		"smtps://127.0.0.1:$SECURE?to=owner@home.test&verify=off":     {""},
	} {
		recipients := require.Value(ParseAlert(b.fill(address)))(t)
		if len(recipients) != len(wants) {
			t.Fatalf("%s: got %d recipients, want %d", address, len(recipients), len(wants))
		}
		for i, want := range wants {
			err := recipients[i].Send(t.Context(), Message{Title: "Problem", Text: "A disk is full."})
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s, recipient %d: got the error %v, want %q", address, i+1, err, want)
			}
		}
	}

	if queued := require.Value(os.ReadDir(filepath.Join(queue, "incoming")))(t); len(queued) != 2 {
		t.Errorf("Postfix has queued %d messages, want 2", len(queued))
	}
}

func TestTrimRecipients(t *testing.T) {
	for text, want := range map[string]string{
		"smtp://host?to=a@x, b@y":         "smtp://host?to=a@x,b@y",
		"smtp://u:p@host?to=a@x, b@y":     "smtp://u:p@host?to=a@x,b@y",
		"smtp://u@host?to=a@x, b@y p@ss":  "smtp://u@host?to=a@x,b@y p@ss",
		"smtp://u@host?to=a@x, p@ss":      "smtp://u@host?to=a@x, p@ss",
		"https://host/hook?tags=a, t@ken": "https://host/hook?tags=a, t@ken",
	} {
		if got := TrimRecipients(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
