# Client, service and observer of tests/bench/failover: they share no code with what they measure.
add_executable(failover-probe bench/failover.d/probe.c)
target_link_libraries(failover-probe PRIVATE triarch-flags)
# The generator of bench_logs.sh.
add_executable(make_logs bench/make_logs.c)
target_link_libraries(make_logs PRIVATE triarch-flags PkgConfig::ZLIB)
