package rigworld

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// Postgres has the folders 17 and 18 after [InstallPostgres]. The programs work only under the path where they were installed, so
// this machine keeps them in the same place.
const Postgres = "/var/cache/deploy-ssh-postgresql"

// InstallPostgres gives hosts the real PostgreSQL 17 and 18. The first call on a machine gets them from conda-forge, with micromamba.
func InstallPostgres(ctx context.Context, hosts ...*rig.Host) error {
	for _, major := range []string{"17", "18"} {
		prefix := filepath.Join(Postgres, major)
		if _, err := os.Stat(prefix + "/bin/pg_upgrade"); err == nil {
			continue
		}
		create := exec.CommandContext(ctx, "micromamba", "create", "--quiet", "--yes", "--prefix", prefix,
			"--override-channels", "--channel", "conda-forge", "postgresql="+major)
		if out, err := create.CombinedOutput(); err != nil {
			return fmt.Errorf("installing PostgreSQL %s: %w\n%s", major, err, out)
		}
	}
	archive, err := exec.CommandContext(ctx, "tar", "-cP", "--mode=a+rX", "--exclude=include", "--exclude=conda-meta", "--exclude=*.a", Postgres).Output()
	if err != nil {
		return fmt.Errorf("packing PostgreSQL: %w", err)
	}
	for _, h := range hosts {
		if err := h.WriteFile(ctx, "/root/postgresql.tar", archive, 0o600); err != nil {
			return err
		}
		if _, err := h.Sh(ctx, "tar -xPf /root/postgresql.tar && rm /root/postgresql.tar"); err != nil {
			return err
		}
	}
	return nil
}
