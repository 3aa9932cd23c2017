# Membership of a real etcd, through agent/base/clients/etcd.h.
add_executable(etcdclient net/etcdclient.c)
target_link_libraries(etcdclient PRIVATE triarch-agent-cli)

# Tokens in a real etcd, through agent/setup/enroll/token_store.h.
add_executable(tokenclient net/tokenclient.c)
target_link_libraries(tokenclient PRIVATE triarch-agent-cli)

# The node IP of a join, through agent/setup/join/connect.h.
add_executable(joinsource net/joinsource.c)
target_link_libraries(joinsource PRIVATE triarch-agent-cli)

# What a container runtime goes by, through agent/machine/runtime/cri.h.
add_executable(cristatus net/cristatus.c)
target_link_libraries(cristatus PRIVATE triarch-agent-cli)

# A static pod's container, made by a real runtime and found through agent/machine/runtime/cri_container.h.
add_executable(cripod net/cripod.c)
target_link_libraries(cripod PRIVATE triarch-agent-cli)

# The verification of a rollout's step, through agent/lifecycle/rollout/apply/step.h.
add_executable(stepcheck net/stepcheck.c)
target_link_libraries(stepcheck PRIVATE triarch-agent-cli)

# Single steps of a master's removal, through agent/lifecycle/remove.
add_executable(removestep net/removestep.c)
target_link_libraries(removestep PRIVATE triarch-agent-cli)

# A stand-in for systemd.
add_executable(units net/units.c)
target_link_libraries(units PRIVATE triarch-agent-cli PkgConfig::CMOCKA)

# Gives one network namespace a wall clock of its own.
add_library(clockshift MODULE net/clockshift.c)
target_link_libraries(clockshift PRIVATE triarch-flags ${CMAKE_DL_LIBS})
set_target_properties(clockshift PROPERTIES PREFIX "")

# Frames at a given rate, for the tests with hostile packets.
add_executable(flood net/flood.c)
target_link_libraries(flood PRIVATE triarch-flags)

# New peer URLs in the files of a real etcd, through agent/lifecycle/readdress/member.h.
add_executable(etcdmove net/etcdmove.c)
target_link_libraries(etcdmove PRIVATE triarch-agent-cli)

# New addresses in the objects of a real API server, through agent/lifecycle/readdress/priv.h.
add_executable(objectmove net/objectmove.c)
target_link_libraries(objectmove PRIVATE triarch-agent-cli)

# The update of restored objects, through agent/lifecycle/recover/priv.h.
add_executable(catchup net/catchup.c)
target_link_libraries(catchup PRIVATE triarch-agent-cli)

# What a recovery does with the old cluster's keys and Nodes, through agent/lifecycle/recover/aftermath.h.
add_executable(aftermath net/aftermath.c)
target_link_libraries(aftermath PRIVATE triarch-agent-cli)

# A full etcd, through agent/base/clients/etcd_maintenance.h.
add_executable(etcdcare net/etcdcare.c)
target_link_libraries(etcdcare PRIVATE triarch-agent-remove)

# Probes and a drain against a real API server, through agent/lifecycle/rollout.
add_executable(podcheck net/podcheck.c)
target_link_libraries(podcheck PRIVATE triarch-agent-cli)

# Workers for a real API server, through agent/lifecycle/node.
add_executable(simworkers net/simworkers.c)
target_link_libraries(simworkers PRIVATE triarch-agent-cli)

# The parts of a change of encryption keys that need no kubelet.
add_executable(keystage net/keystage.c)
target_link_libraries(keystage PRIVATE triarch-agent-cli)

# The same for a rotation of CAs.
add_executable(rotatestage net/rotatestage.c)
target_link_libraries(rotatestage PRIVATE triarch-agent-cli)

# The store of images and its transfers without a cluster, through agent/machine/images.
add_executable(imageblobs net/imageblobs.c)
target_link_libraries(imageblobs PRIVATE triarch-agent-images)

# The sysctls of a real network, through agent/machine/host/parts.h.
add_executable(sysctls net/sysctls.c)
target_link_libraries(sysctls PRIVATE triarch-agent-cli)

# The snapshots of an upgrade, through agent/lifecycle/snapshot/daily.h.
add_executable(rollout-snapshot net/rollout_snapshot.c)
target_link_libraries(rollout-snapshot PRIVATE triarch-agent-cli)

# What the repeated checks read, through agent/machine/host.
add_executable(readers net/readers.c)
target_link_libraries(readers PRIVATE triarch-agent-cli)

# The records that the releases have stored, through their readers and writers.
add_executable(records net/records.c)
target_link_libraries(records PRIVATE triarch-agent-cli)

# The handover of a master's roles, through agent/lifecycle/maintenance/handover.h.
add_executable(handover net/handover.c)
target_link_libraries(handover PRIVATE triarch-agent-cli)

# What triarch creates, from its own tables.
add_executable(inventory net/inventory.c)
target_link_libraries(inventory PRIVATE triarch-agent-cli)
