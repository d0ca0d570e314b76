// Package screen shows the records of a run to people: as text, Markdown and HTML. Only the command line imports it.
package screen
