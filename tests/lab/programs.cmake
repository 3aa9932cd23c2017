# Programs of the lab: they share no code with what they test.
add_executable(probe ${CMAKE_CURRENT_SOURCE_DIR}/lab/probe.c)
target_link_libraries(probe PRIVATE triarch-flags OpenSSL::SSL Threads::Threads)

add_executable(standin-cri ${CMAKE_CURRENT_SOURCE_DIR}/lab/standin-cri.c)
target_link_libraries(standin-cri PRIVATE triarch-flags PkgConfig::NGHTTP2)

# But for this one, which is `triarch join` itself.
add_executable(joinkill ${CMAKE_CURRENT_SOURCE_DIR}/lab/joinkill.c)
target_link_libraries(joinkill PRIVATE triarch-agent-cli)
foreach(name join_state_save etcd_member_add_learner etcd_member_promote etcd_member_remove unit_stop renameat unlink unlinkat rmdir)
  target_link_options(joinkill PRIVATE -Wl,--wrap=${name})
endforeach()
