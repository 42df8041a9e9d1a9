package target

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/wneessen/go-mail"
	"golang.org/x/sync/semaphore"
)

// maxMailConnections is the number of concurrent connections to one mail server.
const maxMailConnections = 2

// mailer is a Target that sends each message over a new SMTP connection.
type mailer struct {
	server  *address
	options []mail.Option
	from    string
	to      []string
	// helo is the operator's name for this host in the greeting. It may be empty.
	helo string
	// connections is shared by all recipients, because providers limit concurrent connections.
	connections *semaphore.Weighted
}

var (
	// spaceInList matches a mail URL up to its first space, if that space is next to a comma.
	spaceInList = regexp.MustCompile(`^(smtp\S*?)(?:, +| +, +)(\S+@)`)
	// passwordFollows matches a URL with a user but no password, and a single word after it.
	passwordFollows = regexp.MustCompile(`^\w+://[^:/?\s]+@\S+ +\S+$`)
)

// TrimRecipients removes the spaces in the recipient list of a mail destination. They would end the
// URL, and turn the remaining recipients into a password.
func TrimRecipients(text string) string {
	for spaceInList.MatchString(text) && !passwordFollows.MatchString(text) {
		text = spaceInList.ReplaceAllString(text, "$1,$2")
	}
	return text
}

func newMail(a *address) (Target, error) {
	user, password := a.credentials()
	m := &mailer{server: a, to: strings.FieldsFunc(strings.Join(a.values("to"), ","), func(r rune) bool { return r == ',' })}
	if len(m.to) == 0 {
		return nil, errors.New("the recipient is missing: add ?to=you@example.org")
	}

	m.from = a.text("from")
	if strings.Contains(user, "@") {
		m.from = cmp.Or(m.from, user)
	}

	m.from = cmp.Or(m.from, m.to[0])
	if _, err := m.compose(Message{}); err != nil {
		return nil, errors.New("the options to and from take mail addresses, such as you@example.org")
	}

	// A mail server on this machine usually has a self-signed certificate. It may also offer no TLS at
	// all, so verification would protect nothing.
	local := slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, a.Hostname())
	if local && a.Scheme == "smtp" && a.tls.RootCAs == nil && !a.Query().Has("verify") {
		a.tls.InsecureSkipVerify = true
	}

	m.connections = semaphore.NewWeighted(maxMailConnections)
	m.helo = a.text("helo")
	a.tls.ServerName = a.Hostname()
	m.options = []mail.Option{mail.WithTLSConfig(a.tls), mail.WithTLSPolicy(mail.TLSOpportunistic), mail.WithTimeout(sendTimeout), mail.WithoutRset()}
	if a.Scheme == "smtp" {
		a.tls = nil // the connection begins in plaintext, and STARTTLS follows
	}
	if user != "" {
		m.options = append(m.options, mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin), mail.WithUsername(user), mail.WithPassword(password))
		if a.tls == nil && !local {
			m.options = append(m.options, mail.WithTLSPolicy(mail.TLSMandatory))
		}
	}
	return m, nil
}

func (m *mailer) perRecipient() (all []Target) {
	for _, recipient := range m.to {
		single := *m
		single.to = []string{recipient}
		all = append(all, &single)
	}
	return all
}

// greetingName returns the argument of EHLO. RFC 5321, section 4.1.4, asks for a fully qualified
// name, or an address literal if the host has none.
func greetingName(conn net.Conn) string {
	if name, err := os.Hostname(); err == nil && strings.Contains(name, ".") {
		return name
	}

	ip := conn.LocalAddr().(*net.TCPAddr).IP
	if ip.To4() == nil {
		return "[IPv6:" + ip.String() + "]"
	}
	return "[" + ip.String() + "]"
}

func (m *mailer) compose(content Message) (*mail.Msg, error) {
	msg := mail.NewMsg()
	msg.Subject(content.Title)
	msg.SetUserAgent("Hangar")
	msg.SetGenHeader("Auto-Submitted", "auto-generated")
	msg.SetBodyString(mail.TypeTextPlain, content.Text)
	return msg, errors.Join(msg.From(m.from), msg.To(m.to...))
}

// Send implements Target.
func (m *mailer) Send(ctx context.Context, content Message) error {
	err := m.send(ctx, content)
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%w. For a self-signed certificate, add &ca=FILE to the URL, or &verify=off on a trusted network", err)
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" && m.server.Port() == "" && m.server.Scheme == "smtp" {
		return fmt.Errorf("%w. A default Postfix or Exim listens only on port 25: add :25 after the host", err)
	}
	return err
}

func (m *mailer) send(ctx context.Context, content Message) error {
	msg, err := m.compose(content)
	if err != nil {
		return err
	}

	if err := m.connections.Acquire(ctx, 1); err != nil {
		return err
	}
	defer m.connections.Release(1)

	// The library ignores ctx once it is connected, and does not close the connection after an error.
	conn, err := m.server.dial(ctx, "tcp", m.server.hostPort("587", "465"))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	dial := mail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) { return conn, nil })
	helo := mail.WithHELO(cmp.Or(m.helo, greetingName(conn)))
	client, err := mail.NewClient(m.server.Hostname(), append(slices.Clip(m.options), dial, helo)...)
	if err != nil {
		return err
	}
	if err := client.DialAndSendWithContext(ctx, msg); !msg.IsDelivered() { // a failed QUIT must not cause a duplicate
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

// Close implements Target.
func (*mailer) Close() {}
