# Printed by `highwater generate prometheus-scrape`. Add the job to the configuration of Prometheus.
# Create its user first: #if tls
#   highwater user create <user> --new-password-file <password> #if tls
#   highwater acl allow <user> describe cluster #if tls
scrape_configs:
  - job_name: "<job>"
    scheme: https #if tls
    tls_config: { ca_file: "<ca>" } #if tls
    basic_auth: { username: "<user>", password_file: "<password>" } #if tls
    static_configs:
      - targets: [<targets>]
