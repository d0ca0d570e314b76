package probe

// FirstBootJobs is a script that prints the units that still have to configure a new cloud machine.
var FirstBootJobs = script("firstboot.sh", nil)
