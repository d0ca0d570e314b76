# Reads the metrics of deployer.nix. If you already have a Prometheus, keep only the exporter and give it alerts.yml.
{
  services.prometheus = {
    exporters.node = {
      enable = true;
      listenAddress = "127.0.0.1";
      extraFlags = [ "--collector.textfile.directory=/var/lib/fleet-metrics" ];
    };

    enable = true;
    listenAddress = "127.0.0.1";
    ruleFiles = [ ./alerts.yml ];
    scrapeConfigs = [
      {
        job_name = "node";
        static_configs = [ { targets = [ "127.0.0.1:9100" ]; } ];
      }
    ];
    # alertmanagers = [ { static_configs = [ { targets = [ "alerts.example.org:9093" ]; } ]; } ];
  };
}
