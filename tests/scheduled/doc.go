// Package scheduled checks the metrics of status, and the alert rules of examples/scheduled, with promtool.
package scheduled
