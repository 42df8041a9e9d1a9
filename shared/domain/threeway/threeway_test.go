package threeway

import "testing"

func TestCompare(t *testing.T) {
	converted := Base[string]{Source: "a", Destination: "copy of a"}
	for _, c := range []struct {
		name                string
		base                Base[string]
		source, destination string
		want                Verdict
	}{
		{"absent everywhere", Agreed(""), "", "", Equal},
		{"new in the source", Agreed(""), "a", "", SourceWrote},
		{"new in the destination", Agreed(""), "", "a", DestinationWrote},
		{"new and equal on both sides", Agreed(""), "a", "a", Equal},
		{"new and different on both sides", Agreed(""), "a", "b", Conflict},

		{"unchanged", Agreed("a"), "a", "a", Equal},
		{"updated in the source", Agreed("a"), "b", "a", SourceWrote},
		{"deleted in the source", Agreed("a"), "", "a", SourceDeleted},
		{"updated in the destination", Agreed("a"), "a", "b", DestinationWrote},
		{"deleted in the destination", Agreed("a"), "a", "", DestinationDeleted},
		{"updated alike", Agreed("a"), "b", "b", Equal},
		{"deleted on both sides", Agreed("a"), "", "", Equal},
		{"updated differently", Agreed("a"), "b", "c", Conflict},
		{"deleted in the source, updated in the destination", Agreed("a"), "", "b", Conflict},
		{"updated in the source, deleted in the destination", Agreed("a"), "b", "", Conflict},

		{"converted and unchanged", converted, "a", "copy of a", Equal},
		{"converted, then updated in the source", converted, "b", "copy of a", SourceWrote},
		{"converted, then deleted in the source", converted, "", "copy of a", SourceDeleted},
		{"converted, then updated in the destination", converted, "a", "b", DestinationWrote},
		{"converted, then given the source's form", converted, "a", "a", Equal},
	} {
		got := Compare(c.base, c.source, c.destination)
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if got.FollowsSource() && c.destination != c.base.Destination {
			t.Errorf("%s: following the source would overwrite a change in the destination", c.name)
		}
		if got.OnlyDestination() && c.source != c.base.Source {
			t.Errorf("%s: a change in the source is overlooked", c.name)
		}
	}
}
