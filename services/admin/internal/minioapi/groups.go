package minioapi

import (
	"maps"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func listGroups(c *call) (any, error) {
	return append([]string{}, slices.Sorted(maps.Keys(c.view.Groups()))...), nil
}

func groupInfo(c *call) (any, error) {
	name := c.arg("group")
	g := c.view.Group(name)
	if g == nil {
		return nil, catalog.NoSuchGroup(name)
	}
	return struct {
		Name      string    `json:"name"`
		Status    string    `json:"status"`
		Members   []string  `json:"members"`
		Policy    string    `json:"policy"`
		UpdatedAt time.Time `json:"updatedAt,omitzero"`
	}{name, statusText(!g.Disabled), append([]string{}, iam.MembersOf(c.view, g)...), strings.Join(g.Policies, ","), g.Updated}, nil
}

// updateGroup adds or removes members. As in MinIO, a removal without members deletes the group.
func updateGroup(c *call) (any, error) {
	in, err := body[struct {
		Group       string
		Members     []string
		GroupStatus string
		IsRemove    bool
	}](c)
	if err != nil {
		return nil, err
	}
	if in.IsRemove && len(in.Members) == 0 {
		return nil, c.Ops.IAM.DeleteGroup(c.ctx, in.Group)
	}

	return nil, c.Ops.IAM.UpdateGroup(c.ctx, in.Group, !in.IsRemove, func(g *catalog.Group) error {
		if in.IsRemove {
			g.Members = slices.DeleteFunc(g.Members, func(m string) bool { return slices.Contains(in.Members, m) })
			return nil
		}
		g.Members = append(g.Members, in.Members...)
		if in.GroupStatus != "" {
			use, err := parseStatus(in.GroupStatus)
			g.Disabled = !use
			return err
		}
		return nil
	})
}

func setGroupStatus(c *call) (any, error) {
	use, err := parseStatus(c.arg("status"))
	if err != nil {
		return nil, err
	}
	return nil, c.Ops.IAM.UpdateGroup(c.ctx, c.arg("group"), false, func(g *catalog.Group) error {
		g.Disabled = !use
		return nil
	})
}
