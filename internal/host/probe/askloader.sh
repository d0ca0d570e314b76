# Says which boot loader $toplevel installs.
root=
printf 'loader %s\n' "$(loader_of "$toplevel")"
