// Package installers compares the forecasts of package bootmenu with what boot loader installers do on small file systems.
//
// By default it runs the stand-in of tests/toplevels. To run nixpkgs' own scripts instead, as root:
//
//	NIXPKGS=/path/to/nixpkgs TEST_TIER=ci go test ./tests/installers -v -cases 300
//
// That needs Python 3.12, nix-env, and Perl with XML::LibXML, File::Slurp, File::Copy::Recursive, List::Compare and JSON. They
// write menus and kernels in a mount namespace, and install no loader program.
package installers
