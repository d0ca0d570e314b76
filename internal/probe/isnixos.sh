# Tells whether a host is NixOS.

# is_nixos: tests what switch-to-configuration does. With system.etc.overlay there is no /etc/NIXOS, and with a distroId of
# its own a system names NixOS only in ID_LIKE.
is_nixos() { [ -e /etc/NIXOS ] || grep -Eqs '^ID(_LIKE)?="?nixos"?$' /etc/os-release; }
