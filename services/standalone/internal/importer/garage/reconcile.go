package garage

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/domain/threeway"
)

// parts holds the properties of a bucket or key that can be set one by one. A default has no entry.
type parts map[string]string

const yes = "yes"

func (p parts) flag(part string, set bool) {
	if set {
		p[part] = yes
	}
}

// recorder takes the outcome of a part that is not as in Garage.
type recorder func(o ledger.Outcome, part, why string)

// conflictError says why a part cannot be imported until the operator acts.
type conflictError string

func (e conflictError) Error() string { return string(e) }

func outcomeOf(err error) ledger.Outcome {
	if _, conflict := errors.AsType[conflictError](err); conflict || adminclient.HasStatus(err, http.StatusBadRequest, http.StatusConflict) {
		return migrate.SettingMissing
	}
	return migrate.SettingUnread
}

// grantsImportedKey reports whether a part gives one of Garage's keys a right.
func (g *Import) grantsImportedKey(part string) bool {
	_, key, _ := strings.Cut(part, " for ")
	return part == bucketCreation || strings.HasPrefix(part, "permission ") && g.imported[key]
}

// reconcile is a three-way merge of Garage's parts into Hangar's. The notes hold the values of the
// last import, so a permission that was revoked on either side since then ends up revoked.
func (g *Import) reconcile(ctx context.Context, notes *migrate.Notes, want, have parts, record recorder, set func(part, value string) error) {
	const prefix = "garage "
	all := slices.Sorted(maps.Keys(want))
	saved := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(notes.Values)) { // removals come last, since a bucket must keep a name
		if part, ok := strings.CutPrefix(name, prefix); ok && want[part] == "" {
			all = append(all, part)
		}
	}

	for _, part := range slices.Sorted(maps.Keys(have)) {
		if want[part] == "" && notes.Get(prefix+part) == "" && g.grantsImportedKey(part) {
			all = append(all, part)
		}
	}

	for _, part := range all {
		var err error
		switch verdict := threeway.Compare(threeway.Agreed(notes.Get(prefix+part)), want[part], have[part]); {
		case verdict == threeway.Equal:
		case verdict.FollowsSource() || g.Overwrite:
			err = set(part, want[part])
		case verdict.OnlyDestination():
			record(migrate.SettingChanged, part, migrate.ErrTargetChanged.Error())
		default:
			err = conflictError(migrate.ErrTargetDiffers.Error())
		}

		if err != nil {
			record(outcomeOf(err), part, err.Error())
		} else {
			saved[prefix+part] = want[part]
		}
	}

	if err := notes.SetAll(ctx, saved); err != nil {
		record(migrate.SettingUnread, "record of the import", err.Error())
	}
}
