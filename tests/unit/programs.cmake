# The pure parts take the time as an argument: their object files call nothing but what is listed here.
function(add_purity_test name target allowed impure)
  add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/unit/purity.sh
    ${CMAKE_NM} $<TARGET_FILE:${target}> ${allowed} ${impure} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 300)
endfunction()

add_purity_test(vrrp_purity triarch-vrrp-protocol
  "inet_(pton|ntop)|hex_encode|OPENSSL_hexchar2int|[hn]to[hn][sl]|vrrp_(fsm|wire|skew|class|priority|state|reject|notice|session|ip|group|list|rank|keys|lease)[a-z0-9_]*"
  keyring:calloc
  fsm class wire session keys ip list lease_wire lease lease_vote lease_owner lease_probe lease_members)
add_purity_test(link_purity triarch-vrrp-link
  "[hn]to[hn][sl]|vrrp_(ip|notice|group|lease|fsm)[a-z0-9_]*"
  port_socket:setsockopt
  notice nd arp announce)
add_purity_test(lock_purity triarch-agent-maintenance
  "lock_[a-z_]*|__assert_fail"
  lock_text:json_dumpb
  lock lock_budget lock_hold lock_journal lock_reason lock_record lock_verify)
add_purity_test(renewal_purity triarch-agent-certs
  "fabs|due_[a-z_]*"
  renewal:clock_check_master
  due verify)
add_purity_test(health_purity triarch-agent-health
  "snprintf|__snprintf_chk|strstr|strchr|fabs|(health|exchange|evidence|takeover|reads)_[a-z_]*|clock_(error_text|readings_add|vote)|vrrp_list_find"
  probe_http:http_get
  checks exchange exchange_wire evidence_clock takeover usability_probes reads)
add_purity_test(decision_purity triarch-agent-decision
  "snprintf|__snprintf_chk|fabs|__popcountdi2|stay_words|(health|exchange|evidence|takeover|decision|explanation|standing|diversion|reset_pause|etcd_disk|reads)_[a-z_]*"
  none
  node vip standing roles diversion reset_pause explanation)
