package target

import (
	"os/exec"
	"os/user"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestMosquitto(t *testing.T) {
	t.Parallel()
	server, passwd := program(t, "mosquitto"), program(t, "mosquitto_passwd")
	me, err := user.Current()
	require.NoError(t, err)
	b := startBroker(t, func(b *broker) *exec.Cmd {
		require.NoError(t, exec.Command(passwd, "-U", b.file("passwords", "u:s3cr3t\n")).Run())
		b.file("acl", "user u\ntopic readwrite hangar/#\n")
		return exec.Command(server, "-c", b.file("mosquitto.conf", "user "+me.Username+`
password_file $DIR/passwords
acl_file $DIR/acl
listener $PLAIN 127.0.0.1
listener $SECURE 127.0.0.1
certfile $DIR/cert.pem
keyfile $DIR/key.pem
`))
	})

	// The broker queues messages for a subscriber with a persistent session.
	const subscriber = "-h 127.0.0.1 -p $PLAIN -u u -P s3cr3t -i reader -c -q 1 -t hangar/# -v -W 180 "
	b.wantOutput("", "mosquitto_sub", subscriber+"-E")
	b.try(map[string]string{
		"mqtt://u:s3cr3t@127.0.0.1:$PLAIN/hangar/events":                    "",
		"mqtt://u@127.0.0.1:$PLAIN/hangar/events?qos=2 s3cr3t":              "",
		"mqtts://u:s3cr3t@127.0.0.1:$SECURE/hangar/events?ca=$DIR/cert.pem": "",
		"mqtts://u:s3cr3t@127.0.0.1:$SECURE/hangar/events":                  "unknown authority",
		"mqtt://u:not-s3cr3t@127.0.0.1:$PLAIN/hangar/events":                "not authorized",
		"mqtt://u:s3cr3t@127.0.0.1:$PLAIN/forbidden":                        "not authorized",
		"mqtt://u:s3cr3t@127.0.0.1:$PLAIN/forbidden?qos=2":                  "not authorized",
	})

	const line = "hangar/events \"hello\"\n"
	b.wantOutput(line+line+line, "mosquitto_sub", subscriber+"-C 3")
	b.testOutage("mqtt://u:s3cr3t@127.0.0.1:$PLAIN/hangar/events")
}
