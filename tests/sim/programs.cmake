# The majority lease on virtual time (vrrp/protocol/lease_rules.h). lease_sim drives the modules that the agent links.
set(sim_sources batch.c engine.c fate.c host.c kernel.c loop.c members.c network.c oracle.c schedule.c
  recovery.c session.c settle.c world.c)
list(TRANSFORM sim_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/sim/)
add_executable(lease_sim ${CMAKE_CURRENT_SOURCE_DIR}/sim/lease_sim.c ${sim_sources})
target_link_libraries(lease_sim PRIVATE triarch-vrrp-router)

# A short run with the unit tests; `tests/run sim` makes the long one, in a release build.
add_test(NAME lease_sim COMMAND lease_sim --seeds 1-300 --rare-is-fine)
set_tests_properties(lease_sim PROPERTIES LABELS unit TIMEOUT 300)

foreach(name lease_stories lease_pause)
  add_executable(test_${name} ${CMAKE_CURRENT_SOURCE_DIR}/sim/test_${name}.c ${sim_sources})
  target_link_libraries(test_${name} PRIVATE triarch-vrrp-router PkgConfig::CMOCKA)
  add_test(NAME ${name} COMMAND test_${name})
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 300)
endforeach()

# The same sources with their rules switchable: each rule left out must be found out.
set(lease_sources class.c ip.c lease.c lease_members.c lease_owner.c lease_probe.c lease_vote.c list.c session.c)
list(TRANSFORM lease_sources PREPEND ${CMAKE_SOURCE_DIR}/vrrp/protocol/)
add_executable(lease_mutants ${CMAKE_CURRENT_SOURCE_DIR}/sim/lease_mutants.c ${sim_sources} ${lease_sources})
target_compile_definitions(lease_mutants PRIVATE VRRP_LEASE_SWITCHES)
target_link_libraries(lease_mutants PRIVATE triarch-flags)

# Upkeep's turn on virtual time (agent/lifecycle/maintenance/lock_rules.h), in the same two forms.
set(turn_world batch fate history look oracle orders perform person rollout space world)
list(TRANSFORM turn_world PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/sim/turn_)
list(TRANSFORM turn_world APPEND .c)
add_executable(turn_sim ${CMAKE_CURRENT_SOURCE_DIR}/sim/turn_sim.c ${turn_world})
target_link_libraries(turn_sim PRIVATE triarch-agent-maintenance)
add_test(NAME turn_sim COMMAND turn_sim --no-orders --seeds 1-200)
set_tests_properties(turn_sim PROPERTIES LABELS unit TIMEOUT 300)
add_dependencies(unit-programs lease_sim test_lease_stories test_lease_pause turn_sim)

set(turn_sources lock lock_budget lock_hold lock_journal lock_reason lock_record lock_rescue lock_verify)
list(TRANSFORM turn_sources PREPEND ${CMAKE_SOURCE_DIR}/agent/lifecycle/maintenance/)
list(TRANSFORM turn_sources APPEND .c)
add_executable(turn_mutants ${CMAKE_CURRENT_SOURCE_DIR}/sim/turn_mutants.c ${turn_world} ${turn_sources})
target_compile_definitions(turn_mutants PRIVATE LOCK_SWITCHES)
target_link_libraries(turn_mutants PRIVATE triarch-flags)

# The renewal of leaves (agent/lifecycle/certs/leaf_rules.h): so small that one program does both.
add_executable(leaf_sim sim/leaf_sim.c sim/leaf_history.c sim/leaf_master.c ../agent/lifecycle/certs/due.c ../agent/lifecycle/certs/verify.c)
target_compile_definitions(leaf_sim PRIVATE LEAF_SWITCHES)
target_link_libraries(leaf_sim PRIVATE triarch-agent-clients)

# The encryption of Secrets (agent/state/keys/rules.h). The two files with rules replace those in the libraries.
add_executable(key_sim sim/key_sim.c sim/key_history.c sim/key_master.c ../agent/state/keys/rules.c ../agent/state/generation/keys_wire.c)
target_compile_definitions(key_sim PRIVATE KEY_SWITCHES)
target_link_libraries(key_sim PRIVATE triarch-agent-generation)

# The rotation of CAs (agent/state/keys/rotation_rules.h), likewise.
add_executable(rotation_sim sim/rotation_sim.c sim/rotation_history.c sim/rotation_machine.c sim/rotation_claims.c ../agent/state/keys/rotation_rules.c
               ../agent/state/generation/keys_wire.c)
target_compile_definitions(rotation_sim PRIVATE ROTATION_SWITCHES KEY_SWITCHES)
target_link_libraries(rotation_sim PRIVATE triarch-agent-generation)

# The loss of a node (agent/failover/nodes/verdict.h), likewise.
add_executable(loss_sim sim/loss_sim.c sim/loss_world.c ../agent/failover/nodes/verdict.c ../agent/failover/nodes/selection.c)
target_compile_definitions(loss_sim PRIVATE LOSS_SWITCHES)
target_link_libraries(loss_sim PRIVATE triarch-agent-nodes)

# The wait for applications (agent/lifecycle/drain/rule.h). The copies with planted faults replace those in the libraries.
set(leave_planted planted_rule.c planted_deadline.c planted_update.c planted_replicas.c planted_sequence.c planted_evacuation.c planted_table.c)
set(leave_originals drain/rule.c drain/deadline.c drain/update.c drain/replicas.c drain/sequence.c remove/evacuation.c)
list(TRANSFORM leave_originals PREPEND ${CMAKE_SOURCE_DIR}/agent/lifecycle/)
add_custom_command(OUTPUT ${leave_planted} DEPENDS sim/leave_plants.py ${leave_originals}
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/sim/leave_plants.py ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR})
add_executable(leave_sim sim/leave_sim.c sim/leave_api.c sim/leave_cluster.c sim/leave_oracle.c sim/leave_work.c ${leave_planted})
target_link_libraries(leave_sim PRIVATE triarch-agent-remove)
foreach(name kube_query_each survey_pods absences_parse etcd_get etcd_put_if drain_node drain_end evacuation_advice rule_decide
             progress_update progress_print wait_pause wait_more time clock_gettime sigaction raise)
  target_link_options(leave_sim PRIVATE -Wl,--wrap=${name})
endforeach()

# Where the VIP is (agent/failover/decision/vip.h), with the lease: stories about the clients' view, and all pairs of faults.
add_executable(usability_sim sim/usability_sim.c)
add_executable(decision_sim sim/decision_sim.c sim/decision_claims.c)
add_executable(roles_sim sim/roles_sim.c sim/roles_single.c sim/roles_repeated.c sim/roles_clients.c) # a sick master's other roles, in the same world
set(roles_originals roles.c reset_pause.c diversion.c node.c) # their copies have faults that roles_sim can switch on
list(TRANSFORM roles_originals PREPEND roles_planted_ OUTPUT_VARIABLE roles_planted)
list(TRANSFORM roles_originals PREPEND ${CMAKE_SOURCE_DIR}/agent/failover/decision/)
add_custom_command(OUTPUT ${roles_planted} roles_planted_table.c DEPENDS sim/roles_plants.py ${roles_originals}
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/sim/roles_plants.py ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR})
add_library(usability-world OBJECT sim/usability_world.c sim/usability_servers.c sim/usability_roles.c
  ../agent/failover/decision/vip.c ../agent/failover/decision/standing.c ${roles_planted} roles_planted_table.c)
target_link_libraries(usability-world PUBLIC triarch-agent-decision)
target_compile_options(usability-world PRIVATE -UNDEBUG)
foreach(name usability decision roles)
  target_link_libraries(${name}_sim PRIVATE usability-world)
endforeach()

target_link_libraries(decision_sim PRIVATE triarch-agent-status) # its claims use the failure tolerance

# The simulations check the state machines' assertions even in a release build, so they compile their own copies.
target_sources(lease_sim PRIVATE ${lease_sources})
target_sources(turn_sim PRIVATE ${turn_sources})
target_sources(key_sim PRIVATE ../agent/state/generation/progress.c)
target_sources(rotation_sim PRIVATE ../agent/state/generation/progress.c)
foreach(name lease turn leaf key rotation usability decision roles)
  target_compile_options(${name}_sim PRIVATE -UNDEBUG)
endforeach()
