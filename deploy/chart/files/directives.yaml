# What the chart knows about server directives.

# Running servers reload these. A change to any other directive replaces the pods.
reloaded:
  [accounts, authorization, mappings, max_connections, max_control_line, max_payload, ping_interval,
   ping_max, write_deadline, debug, trace, logtime, server_tags, server_metadata]

# Read at startup only, but stored with the users and accounts that they name.
storedWithUsers: [no_auth_user, no_system_account, system_account]

# Patterns of paths that the server refuses. The chart refuses them before any pod is replaced.
unsupported:
- (gateway|ocsp|proxies|proxy_protocol|prof_port)
- mqtt\.(js_domain|reject_qos2_publish|downgrade_qos2_subscribe)
- .*\.proxy_required
- jetstream\.(key|ek|encryption_key|prev_key|cipher|tpm|extension_hint)
- leaf(nodes)?\.remotes\.(proxy|request_isolation|isolate_leafnode_interest)
- (.*\.)?tls\.(connection_rate_limit|ocsp_peer|verify_cert_and_check_known_urls|cert_store|cert_match)
