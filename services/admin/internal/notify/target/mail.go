package target

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/wneessen/go-mail"
)

// mailer is a Target that sends each message over a new SMTP connection.
type mailer struct {
	server  *address
	options []mail.Option
	from    string
	to      []string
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

	a.tls.ServerName = a.Hostname()
	m.options = []mail.Option{mail.WithTLSConfig(a.tls), mail.WithTLSPolicy(mail.TLSOpportunistic), mail.WithTimeout(sendTimeout), mail.WithoutRset()}
	if a.Scheme == "smtp" {
		a.tls = nil // the connection begins in plaintext, and STARTTLS follows
	}
	if user != "" {
		m.options = append(m.options, mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin), mail.WithUsername(user), mail.WithPassword(password))
		if a.tls == nil && !slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, a.Hostname()) {
			m.options = append(m.options, mail.WithTLSPolicy(mail.TLSMandatory))
		}
	}
	return m, nil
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
	msg, err := m.compose(content)
	if err != nil {
		return err
	}

	// The library ignores ctx once it is connected, and does not close the connection after an error.
	conn, err := m.server.dial(ctx, "tcp", m.server.hostPort("587", "465"))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	dial := mail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) { return conn, nil })
	client, err := mail.NewClient(m.server.Hostname(), append(slices.Clip(m.options), dial)...)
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
