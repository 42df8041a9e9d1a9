package acmecert

import "testing"

func TestStandbyOrdersNoCertificate(t *testing.T) {
	c := newCluster(t, nil)
	m, standby := c.manager(HTTP01), true
	m.o.Standby = func() bool { return standby }
	c.refresh(m)
	c.wantOrders(0)
	c.wantWarning(m, "hangar promote")

	standby = false
	c.refresh(m)
	c.wantOrders(1)
}
