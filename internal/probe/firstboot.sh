# Prints the units that still have to configure a new cloud machine, one on each line. Each of them can switch it to the system in its
# user data. It needs no root, and fails if systemd doesn't answer.

first_boot_jobs() {
    local listed unit
    [ -d /run/systemd/system ] || return 0
    listed=$(exec timeout 20 systemctl --plain --no-legend --full list-jobs) || return 1
    printf '%s\n' "$listed" | while read -r _ unit _; do
        case $unit in
        amazon-init.service | digitalocean-init.service | cloud-init.service | cloud-init-local.service | cloud-init-network.service | \
            cloud-config.service | cloud-final.service) echo "$unit" ;;
        esac
    done
}

first_boot_jobs
