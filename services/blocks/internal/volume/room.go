package volume

// HasRoom reports whether the directories together can take n bytes above their reserves.
func (s *Set) HasRoom(n int64) bool {
	var room int64
	for _, v := range s.volumes {
		room += v.room(n)
	}
	return room >= n
}
