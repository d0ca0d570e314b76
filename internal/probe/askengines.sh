# Lists the containers of a host that has Docker or podman, for the crash loops among them.
# uses: guests.sh

if [ -s /etc/systemd/system/docker.service ] || [ -d /var/lib/containers/storage ]; then list_guests | sed 's/^/guest /'; fi
