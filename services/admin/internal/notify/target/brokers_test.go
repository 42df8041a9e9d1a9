package target

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/test/require"
)

// brokerTimeout is how long a test waits for a broker on a busy machine.
const brokerTimeout = 3 * time.Minute

// program returns the path of a broker's executable, or skips the test if it is not installed.
func program(t *testing.T, name string) string {
	t.Helper()
	for _, candidate := range []string{name, "/usr/sbin/" + name, "/usr/lib/rabbitmq/bin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	t.Skipf("%s is not installed", name)
	return ""
}

func long(t *testing.T) {
	t.Helper()
	if os.Getenv("HANGAR_LONG") == "" {
		t.Skip("the broker takes long to start: set HANGAR_LONG=1")
	}
}

// broker is a real broker in a process of its own, with a certificate for 127.0.0.1.
type broker struct {
	t *testing.T
	// dir holds cert.pem and key.pem, for the broker and its clients alike.
	dir string
	// The fields plain and secure are the ports without and with TLS. The field spare is a port for
	// the broker's own use.
	plain, secure, spare string
	command              func(b *broker) *exec.Cmd
	process              *exec.Cmd
	ended                chan struct{}
}

// startBroker starts a broker on free ports. It retries with other ports if another process binds
// them first.
func startBroker(t *testing.T, command func(b *broker) *exec.Cmd) *broker {
	t.Helper()
	b := &broker{t: t, dir: t.TempDir(), command: command}
	b.certify()
	t.Cleanup(b.kill)

	for range 3 {
		for _, port := range []*string{&b.plain, &b.secure, &b.spare} {
			addr, err := freeport.Addr(t.Context())
			require.NoError(t, err)
			_, *port, _ = net.SplitHostPort(addr)
		}
		if b.start() {
			return b
		}
	}
	t.Fatal("the broker does not start")
	return nil
}

// file writes a file into the broker's directory and returns its path.
func (b *broker) file(name, text string) string {
	path := filepath.Join(b.dir, name)
	require.NoError(b.t, os.WriteFile(path, []byte(b.fill(text)), 0o600))
	return path
}

// fill substitutes the broker's ports and directory for the variables in text.
func (b *broker) fill(text string) string {
	return strings.NewReplacer("$PLAIN", b.plain, "$SECURE", b.secure, "$SPARE", b.spare, "$DIR", b.dir).Replace(text)
}

func (b *broker) certify() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(b.t, err)
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	require.NoError(b.t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(b.t, err)
	certText := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	keyText := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	b.file("cert.pem", string(certText))
	b.file("key.pem", string(keyText))
	b.file("both.pem", string(keyText)+string(certText))
}

// start starts the broker and reports whether it listens on both ports.
func (b *broker) start() bool {
	log, err := os.Create(filepath.Join(b.dir, "log"))
	require.NoError(b.t, err)
	defer log.Close()
	process, ended := b.command(b), make(chan struct{})
	process.Dir, process.Stdout, process.Stderr = b.dir, log, log
	child.NewGroup(process)
	require.NoError(b.t, process.Start())
	b.process, b.ended = process, ended
	go func() { process.Wait(); close(ended) }()
	exited := false
	require.Until(b.t, "the broker listens or exits", func() bool {
		select {
		case <-ended:
			exited = true
		default:
		}
		return exited || listens(b.plain) && listens(b.secure)
	}, require.Within(brokerTimeout))

	if exited {
		b.t.Logf("%s", require.Value(os.ReadFile(log.Name()))(b.t))
	}
	return !exited
}

func listens(port string) bool {
	conn, err := net.Dial("tcp", "127.0.0.1:"+port)
	return err == nil && conn.Close() == nil
}

func (b *broker) signal(s syscall.Signal) { child.Signal(-b.process.Process.Pid, s) }

func (b *broker) kill() {
	if b.process != nil {
		b.signal(syscall.SIGKILL)
		<-b.ended
		b.process = nil
	}
}

// try sends a message to each address in the given map. Each error must contain the text that the
// map gives for the address, or be nil if that text is empty.
func (b *broker) try(want map[string]string) {
	b.t.Helper()
	for address, text := range want {
		err := parseTarget(b.t, b.fill(address)).Send(b.t.Context(), Message{Key: "photos/a", Body: []byte(`"hello"`)})
		if (err == nil) != (text == "") || err != nil && (!strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "s3cr3t")) {
			b.t.Errorf("%s: %v, want %q", address, err, text)
		}
	}
}

// testOutage checks that Send fails while the broker is suspended or killed, and that the same
// target works again after a restart.
func (b *broker) testOutage(address string) {
	b.t.Helper()
	to := parseTarget(b.t, b.fill(address))
	send := func(within time.Duration) error {
		ctx, cancel := context.WithTimeout(b.t.Context(), within)
		defer cancel()
		return to.Send(ctx, Message{Key: "photos/a", Body: []byte(`"again"`)})
	}

	require.NoError(b.t, send(brokerTimeout))
	b.signal(child.Pause)
	// The signal does not stop all threads of the process at once.
	for deadline := time.Now().Add(brokerTimeout); send(200*time.Millisecond) == nil; {
		if time.Now().After(deadline) {
			b.t.Fatal("a broker that stands still takes messages")
		}
	}

	b.signal(child.Resume)
	require.NoError(b.t, send(brokerTimeout))
	b.kill()
	if send(time.Second) == nil {
		b.t.Error("a dead broker took a message")
	}

	for deadline := time.Now().Add(brokerTimeout); !b.start(); { // another process may briefly hold the port
		if time.Now().After(deadline) {
			b.t.Fatal("the broker does not start again")
		}
	}
	require.Eventually(b.t, "the broker accepts a message", func() error { return send(brokerTimeout) }, require.Within(brokerTimeout))
}

// wantOutput runs the broker's command-line client and checks that the output contains the expected
// text.
func (b *broker) wantOutput(want, name, args string) {
	b.t.Helper()
	out, err := exec.Command(program(b.t, name), strings.Fields(b.fill(args))...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		b.t.Errorf("%s %s: %s, %v; want %s", name, args, out, err, want)
	}
}

// TestUnresponsiveBroker checks that Send times out if the broker accepts connections but never
// responds.
func TestUnresponsiveBroker(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	for _, address := range []string{"kafka://%s/t", "amqp://%s?exchange=e", "mqtt://%s/t", "redis://%s/k", "rediss://%s/k", "http://%s/"} {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if err := parseTarget(t, fmt.Sprintf(address, l.Addr())).Send(ctx, Message{Body: []byte("{}")}); err == nil {
			t.Errorf("%s took a message", address)
		}
		cancel()
	}
}
