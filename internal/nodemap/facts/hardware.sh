# The machine, as far as the kernel and its firmware say.
# uses: say.sh

needs systemd command -v systemd-detect-virt
say processors "$(nproc)"
virtual=$(systemd-detect-virt) || [ "$virtual" = none ] || exit
say virtual "$virtual"
for field in sys_vendor product_name; do
    if [ -r "/sys/class/dmi/id/$field" ] && read -r value <"/sys/class/dmi/id/$field"; then
        case $field in
        sys_vendor) say vendor "$value" ;;
        product_name) say product "$value" ;;
        esac
    fi
done
