# The state of the unit $name, in systemd's words.
# uses: say.sh
# optional: name - from the environment

needs systemd command -v systemctl
shown=$(systemctl show -p LoadState -p ActiveState -p SubState -p UnitFileState -p Result -- "$name") || exit
while IFS='=' read -r key value; do
    [ -n "$value" ] || continue
    case $key in
    LoadState) say load "$value" ;;
    ActiveState) say active "$value" ;;
    SubState) say sub "$value" ;;
    UnitFileState) say enabled "$value" ;;
    Result) say result "$value" ;;
    esac
done <<END
$shown
END
