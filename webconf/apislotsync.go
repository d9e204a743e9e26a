package webconf

// set changes what was named.
func set[T any](field, named *T) {
	if named != nil {
		*field = *named
	}
}
