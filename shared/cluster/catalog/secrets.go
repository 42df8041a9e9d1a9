package catalog

// Secrets points to the fields that are stored sealed.
func (k *Key) Secrets() []*string {
	if k.Former != nil {
		return []*string{&k.Secret, &k.Former.Secret}
	}
	return []*string{&k.Secret}
}

// Secrets points to the fields that are stored sealed.
func (b *Bucket) Secrets() (all []*string) {
	for i := range b.Remotes {
		all = append(all, &b.Remotes[i].Secret)
	}
	return all
}
