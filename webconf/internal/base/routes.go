package base

// Routes returns the routes of the layout, which a new node has too.
func Routes() []Route {
	return []Route{
		Get("/static/:hash/:file", Public, staticFile),
		Post("/theme", Public, setPreference),
	}
}
