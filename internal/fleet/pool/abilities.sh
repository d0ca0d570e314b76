# Prints lines NAME = VALUE about this machine: Nix's settings that decide what it can build, its processors and its memory.
# Nix 2.20 renamed show-config.
settings=$(nix --extra-experimental-features nix-command config show 2>/dev/null ||
    nix --extra-experimental-features nix-command show-config) || exit
printf '%s\n' "$settings" | grep -E '^(system|extra-platforms|max-jobs|cores) = '
echo "processors = $(nproc)"
sed -n 's/^MemTotal: *\([0-9]*\) kB$/memory = \1/p' /proc/meminfo
