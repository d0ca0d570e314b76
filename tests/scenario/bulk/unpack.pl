# Unpacks a Debian package into $out, and writes store paths into its files where a build by Nix has them.
# The programs don't run afterwards, because their strings grow. They keep every other byte.
use strict;
use warnings;
use File::Find;

my $out = $ENV{out};
my @needs = split ' ', $ENV{needs};
mkdir $out or die "$out: $!";
# Nix lets no build make a file setuid, which dpkg-deb --extract would try.
system( 'bash', '-o', 'pipefail', '-c', 'dpkg-deb --fsys-tarfile "$deb" | tar -x --no-same-owner --no-same-permissions -C "$out"' ) == 0
    or die "can't unpack $ENV{deb}";

my $runpath = join ':', map {"$_/lib"} $out, @needs;
my ($libc) = ( grep( {/-libc6-/} @needs ), $out );
find( { no_chdir => 1, wanted => sub {
    return if -l $_ or !-f _;
    # Two names of one file must not get the paths twice, so each gets a file of its own.
    my $mode = ( stat _ )[2] & 0777;
    open my $in, '<:raw', $_ or die "$_: $!";
    my $text = do { local $/; <$in> };
    # The prefix, in programs and texts alike.
    my $changed = $text =~ s{/usr(?=/(?:s?bin|lib|libexec|share|include)\b)}{$out}g;
    if ( $text =~ /\A\x7fELF/ ) {
        # The loader, and RUNPATH beside the names of the libraries.
        $changed += $text =~ s{/lib(?:64)?(?=/ld-linux)}{$libc/lib};
        $changed += $text =~ s{\0lib[\w+-]+\.so[.\d]*\0\K}{$runpath\0};
    }
    return unless $changed;
    unlink $_ or die "$_: $!";
    open my $file, '>:raw', $_ or die "$_: $!";
    print $file $text;
    close $file or die "$_: $!";
    chmod $mode, $_;
} }, $out );

# So a package without programs refers to its dependencies, too.
mkdir "$out/nix-support" or die $!;
open my $inputs, '>', "$out/nix-support/propagated-build-inputs" or die $!;
print $inputs "@needs\n";
close $inputs or die $!;
