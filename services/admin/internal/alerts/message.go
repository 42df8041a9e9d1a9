package alerts

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"encoding/json"

	"hangar.example/hangar.git/services/admin/internal/notify/target"
	"hangar.example/hangar.git/services/admin/internal/ops/problems"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// maxDiscordBytes is within Discord's limit of 2,000 characters.
const maxDiscordBytes = 2000

// payload is the JSON body that a webhook receives. Chat services ignore unknown fields, so one
// body has the text under each name that they expect.
type payload struct {
	Title string            `json:"title"`
	Text  string            `json:"text"`
	Host  string            `json:"host"`
	Time  time.Time         `json:"time"`
	Began []adminv2.Problem `json:"began,omitempty"`
	Ended []adminv2.Problem `json:"ended,omitempty"`
	Open  []adminv2.Problem `json:"open,omitempty"`

	Body    string `json:"body"`    // Apprise
	Message string `json:"message"` // Gotify
	Content string `json:"content"` // Discord
	// AllowedMentions is always empty, so that Discord shows an @everyone in a name as plain text.
	AllowedMentions struct {
		Parse [0]string `json:"parse"`
	} `json:"allowed_mentions"`
}

// describe formats changes for people and for webhooks.
func describe(c changes) payload {
	var titles []string
	var text strings.Builder
	section := func(label string, incidents []*incident, inTitle, nextStep bool) (all []adminv2.Problem) {
		var names []string
		for _, i := range incidents {
			all = append(all, i.Problem)
			if !slices.Contains(names, i.Name) {
				names = append(names, i.Name)
			}
			fmt.Fprintf(&text, "%s: %s (%s, began %s)\n%s\n", label, i.Name, i.Severity, i.Since.Local().Format("2006-01-02 15:04 MST"), i.Message)
			if nextStep {
				fmt.Fprintf(&text, "Next step: %s\n", i.NextStep)
			}
			text.WriteString("\n")
		}

		if inTitle && len(names) > 0 {
			titles = append(titles, label+": "+strings.Join(names, ", "))
		}
		return all
	}

	p := payload{Began: section("Problem", c.began, true, true), Ended: section("Resolved", c.ended, true, false), Open: section("Still open", c.open, false, true)}
	if len(p.Ended) > 0 && slices.ContainsFunc(slices.Concat(p.Began, p.Open), problems.NodeDown.Matches) {
		text.WriteString("Machines that are down cannot be checked, so a resolved problem may return with them.\n\n")
	}

	p.Title = strings.Join(titles, "; ")
	p.Text = text.String()
	return p
}

func (d *destination) send(ctx context.Context, p payload) error {
	m, err := p.message()
	if err != nil {
		return err
	}
	return d.deliver(ctx, m)
}

// message names the sender, and encodes the payload.
func (p payload) message() (target.Message, error) {
	p.Host, _ = os.Hostname() // an alert without the host name is still useful
	p.Title = "[Hangar on " + p.Host + "] " + p.Title
	p.Time = time.Now().UTC()
	text := p.Text + "Sent by Hangar on " + p.Host + ". For the current state, run: hangar status\n"

	p.Text = target.Shorten(text, target.MaxChatBytes)
	p.Body = p.Text
	p.Message = p.Text
	p.Content = target.Shorten(p.Title+"\n"+text, maxDiscordBytes)
	body, err := json.Marshal(p)
	if err != nil {
		return target.Message{}, err
	}

	urgent := slices.ContainsFunc(p.Began, func(p adminv2.Problem) bool { return p.Severity == adminv2.SeverityCritical })
	return target.Message{Body: body, Title: p.Title, Text: text, Urgent: urgent}, nil
}
