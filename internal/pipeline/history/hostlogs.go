package history

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// The files with the output of hosts have limits of their own, so that a noisy host pushes out no report.
const (
	maxHostLog = 16 << 20
	maxRunLogs = 128 << 20
	maxAllLogs = 256 << 20
)

// logsOf is the folder with the hosts' output, given the path of a report.
func logsOf(path string) string {
	return filepath.Join(filepath.Dir(path), prefix+nameOf(path)+".logs")
}

// Logs returns the folder with the output of a run's hosts; empty if there is none.
func Logs(dir string, run Run) string {
	folder := logsOf(filepath.Join(dir, prefix+run.Name))
	if _, err := os.Stat(folder); err != nil {
		return ""
	}
	return folder
}

// hostLogs writes what hosts and steps print to a file for each node. A failure costs that file, and not the report.
type hostLogs struct {
	dir   string // empty until the report has a name
	made  bool
	nodes map[string]*hostLog
	size  int
	// failedBuilds wait for the results that name them.
	failedBuilds []report.Progress
}

type hostLog struct {
	path string   // empty if it could not be written
	file *os.File // nil when it takes no more
	size int
}

func (l *hostLogs) add(p report.Progress) {
	if l.dir == "" || p.Node == "" || !p.FromHost && !p.FromStep {
		return
	}
	log := l.of(p.Node)
	if log.file == nil {
		return
	}
	// People show these files on their terminals.
	text := fmt.Sprintf("%s %s | %s\n", p.Time.UTC().Format("15:04:05Z"), p.Phase, report.Printable(redactor.Text(p.Text)))
	log.size, l.size = log.size+len(text), l.size+len(text)
	if log.size > maxHostLog || l.size > maxRunLogs {
		text = "deploy-ssh leaves out the rest, which is too much; the report has the end of each phase\n"
		defer log.close()
	}
	if _, err := log.file.WriteString(text); err != nil {
		log.path = ""
		log.close()
	}
}

// of returns the log of a node, and makes it at the first call.
func (l *hostLogs) of(node string) *hostLog {
	if l.nodes == nil {
		// A folder that is there already may be somebody else's.
		l.nodes, l.made = map[string]*hostLog{}, os.Mkdir(l.dir, 0o700) == nil
	}
	if log := l.nodes[node]; log != nil {
		return log
	}
	log := &hostLog{}
	if l.nodes[node] = log; l.made {
		path := filepath.Join(l.dir, url.PathEscape(node)+".log")
		if file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			log.path, log.file = path, file
		}
	}
	return log
}

func (l *hostLog) close() {
	if l.file != nil {
		_ = l.file.Close()
		l.file = nil
	}
}

// EndLog closes the file with the output of a node that has ended, and returns its path; empty without one.
func (w *Writer) EndLog(node string) string {
	log := w.hosts.nodes[node]
	if log == nil {
		return ""
	}
	log.close()
	return log.path
}

// sizeOf is the size of the files in a folder.
func sizeOf(folder string) (size int64) {
	entries, _ := os.ReadDir(folder)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			size += info.Size()
		}
	}
	return size
}
