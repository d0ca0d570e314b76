# getent passwd|group -- NAME: as glibc's, with the status 2 if there is none. A Mac keeps its users out of /etc/passwd.
# shellcheck disable=SC2016 # Perl expands it
command -v getent >/dev/null || getent() {
    perl -e '($table, undef, $_) = @ARGV; $number = /^\d+$/;
@row = $table eq "group" ? ($number ? getgrgid $_ : getgrnam $_) : ($number ? getpwuid $_ : getpwnam $_) or exit 2;
$table eq "group" ? $row[3] =~ tr/ /,/ : (@row = @row[0 .. 3, 6 .. 8]); $row[1] = "x"; print join(":", @row), "\n"' -- "$@"
}
