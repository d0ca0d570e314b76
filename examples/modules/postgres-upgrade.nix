# Brings the data of PostgreSQL to the next major version, before the activation starts that version. It deletes no
# cluster: the old one stays, so the host can roll back, and a new one that is in the way is moved aside.
{ mkModule, ... }:
mkModule {
  name = "postgres-upgrade";
  version = "1.0";
  config = {
    from = {
      description = "the old major version, whose data there is";
      type = "integer";
      minimum = 10;
    };
    to = {
      description = "the new major version";
      type = "integer";
      minimum = 11;
    };
    package = {
      description = "the new PostgreSQL, as \"\${pkgs.postgresql_17}\"";
      type = "string";
    };
  };
  make =
    { config, ... }:
    let
      data = version: "/var/lib/postgresql/${toString version}";
      new = data config.to;
      server = "/proc/$(systemctl show --value --property=MainPID postgresql.service)";
      # The new cluster may have taken writes before a rollback, which somebody has to merge by hand.
      moveAside = "[ ! -e ${new} ] || mv -vT ${new} ${new}.rolled-back-$(date -u +%Y%m%dT%H%M%S)";
    in
    {
      before = [
        {
          name = "bring the data to version ${toString config.to}";
          when = {
            name = "has data of version ${toString config.from}";
            run = "test -e ${data config.from}/PG_VERSION";
          };
          # While the server runs on the old cluster, a new one can only be an outdated copy.
          check.run = "test -e ${new}/PG_VERSION && ! test ${server}/cwd -ef ${data config.from}";
          timeout = "2h";
          run = ''
            old=$(readlink "${server}/exe")
            cd /var/lib/postgresql # for the logs of pg_upgrade
            # The new cluster needs the old one's encoding and locale, and not those of this step.
            port=$(sed -n 4p ${data config.from}/postmaster.pid)
            locale=$(runuser -u postgres -- ${config.package}/bin/psql -XAt --port="$port" --command="
              select format('--encoding=%s --lc-collate=%s --lc-ctype=%s', pg_encoding_to_char(encoding), datcollate, datctype)
              from pg_database where datname = 'template0'")
            systemctl stop postgresql.service
            ${moveAside}
            rm -rf ${new}.part # an unfinished copy, which no server has opened
            runuser -u postgres -- mkdir -m 0700 ${new}.part # root would follow a link of that user
            runuser -u postgres -- ${config.package}/bin/initdb --pgdata=${new}.part $locale
            runuser -u postgres -- ${config.package}/bin/pg_upgrade --old-bindir="''${old%/*}" --new-bindir=${config.package}/bin \
              --old-datadir=${data config.from} --new-datadir=${new}.part
            mv -T ${new}.part ${new}
          '';
          undo = ''
            ${moveAside}
            systemctl start postgresql.service
          '';
        }
      ];
      after = [
        {
          name = "answers";
          check.unit = "postgresql.service";
          within = "1m";
        }
      ];
    };
}
