# The host's memory, which the kernel counts in kB of 1024 bytes.
# uses: say.sh

needs Linux test -d /proc/self
while read -r key value _; do
    case $key in
    MemTotal:) say total "$((value * 1024))" ;;
    MemAvailable:) say available "$((value * 1024))" ;;
    SwapTotal:) say swap "$((value * 1024))" ;;
    SwapFree:) say swapFree "$((value * 1024))" ;;
    esac
done </proc/meminfo
