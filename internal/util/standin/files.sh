# on_linux: whether the host has /proc, and so GNU's tools. A Mac can have some of those, too.
on_linux() { [ -d /proc/self ]; }

# Elsewhere these stand for GNU's: sha256sum of its input, and stat [-L] -c|--printf FORMAT [--] FILE, without the time of birth.
# shellcheck disable=SC2016 # Perl expands it
on_linux || {
    sha256sum() { shasum -a 256; }
    stat() {
        perl -e '$file = pop; pop if $ARGV[-1] eq "--"; $_ = pop; $ARGV[-1] eq "-c" ? ($_ .= "\n") : s/\\0/\0/g;
@is = $ARGV[0] eq "-L" ? stat $file : lstat $file or warn("stat: $file: $!\n"), exit 1;
%of = (i => $is[1], u => $is[4], g => $is[5], s => $is[7], W => 0, F => -d _ ? "directory" : "special file",
U => scalar(getpwuid $is[4]) // "UNKNOWN", G => scalar(getgrgid $is[5]) // "UNKNOWN");
s/%([\d.]*)(.)/$2 eq "a" ? sprintf "%$1o", $is[2] & 07777 : $of{$2}/ge; print' -- "$@"
    }
}
