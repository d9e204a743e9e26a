package base

// RehearsalPath is the page with the result of a rehearsal.
const RehearsalPath = "/backups/rehearsal"
