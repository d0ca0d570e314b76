# A host with a shop, which serves the files in its data folder.
{ folder }:
{ pkgs, ... }:
{
  networking.hostName = "web";
  services.openssh.enable = true;
  system.stateVersion = "26.11";

  systemd.tmpfiles.rules = [ "d ${folder} 0755 root root -" ];
  systemd.services.shop = {
    wantedBy = [ "multi-user.target" ];
    serviceConfig = {
      ExecStart = "${pkgs.python3}/bin/python3 -m http.server 8080";
      WorkingDirectory = folder;
    };
  };
}
