pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
if(CMOCKA_VERSION VERSION_LESS 2) # which has a name for each kind of number
  set_property(TARGET PkgConfig::CMOCKA APPEND PROPERTY INTERFACE_COMPILE_DEFINITIONS
    assert_uint_in_range=assert_in_range)
endif()

# The presets asan and dev build the unit programs and fuzz targets. The release build has what the net tests, the lab and the
# benchmarks run, and builds the unit programs only on request:
#   cmake --build build/release --target unit-programs
set(unit_exclude "")
if(NOT TRIARCH_UNIT)
  set(unit_exclude EXCLUDE_FROM_ALL)
endif()

# For tests/package/emulate.
set(TRIARCH_TEST_PROGRAM $<TARGET_FILE:triarch> CACHE STRING "the program that unit tests start as triarch")
add_custom_target(unit-programs DEPENDS triarch)

# tests/unit/FOLDER/test_X.c is one cmocka program named test_X, run by CTest with the label "unit".
# The working directory is the source tree, so that tests find their files under tests/.
# What is freed is watched for 4 MB: the default of 256 costs more time, in fresh pages, than all the rest.
function(add_unit_test name)
  add_dependencies(unit-programs ${name})
  add_test(NAME ${name} COMMAND ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS unit SKIP_RETURN_CODE 77 TIMEOUT 1800
    ENVIRONMENT "TRIARCH=${TRIARCH_TEST_PROGRAM};ASAN_OPTIONS=quarantine_size_mb=4")
endfunction()

file(GLOB unit_tests CONFIGURE_DEPENDS unit/*/test_*.c)
list(FILTER unit_tests EXCLUDE REGEX "/test_memory\\.c$")
if(NFTABLES_VERSION VERSION_LESS 0.9.9) # the features that need libnftables do not work with it
  list(FILTER unit_tests EXCLUDE REGEX "/test_balance_kernel\\.c$")
endif()
foreach(source ${unit_tests})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${unit_exclude} ${source})
  target_link_libraries(${name} PRIVATE triarch-agent-cli PkgConfig::CMOCKA)
  if(CMAKE_BUILD_TYPE MATCHES "Rel") # halves the time to compile; a test spends its own time in the product's code
    set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS "-O0;-U_FORTIFY_SOURCE")
  endif()
  add_unit_test(${name})
endforeach()
set_tests_properties(test_init_faults test_config_fields test_pki_rerun test_pki_renew_killed test_pki_rotation_killed
  test_recover_faults PROPERTIES LABELS "unit;slow" COST 100 TIMEOUT 7200) # tests/catalog lists these by name

# tests/fuzz/fuzz_X.c is a fuzz target with its corpus in tests/fuzz/corpus/X, which every run of the tests replays:
# through libFuzzer, or where it is missing through replay.c.
file(GLOB fuzz_targets CONFIGURE_DEPENDS fuzz/fuzz_*.c)
foreach(source ${fuzz_targets})
  get_filename_component(name ${source} NAME_WE)
  string(REPLACE "fuzz_" "" short ${name})
  add_executable(${name} ${unit_exclude} ${source})
  target_link_libraries(${name} PRIVATE triarch-agent-cli)
  set(replay ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus/${short})
  if(TRIARCH_FUZZ)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    list(PREPEND replay -runs=0)
  else()
    target_sources(${name} PRIVATE fuzz/replay.c)
  endif()
  if(TRIARCH_UNIT)
    add_dependencies(unit-programs ${name})
    add_test(NAME replay_${short} COMMAND ${name} ${replay})
    set_tests_properties(replay_${short} PROPERTIES LABELS unit TIMEOUT 1800)
  endif()
endforeach()

include(sim/programs.cmake)

if(NOT TRIARCH_SANITIZE)
  # How much of it is in memory, and locked there, is not a sanitized program's to say.
  add_executable(test_memory unit/daemon/test_memory.c)
  target_link_libraries(test_memory PRIVATE triarch-agent-cli PkgConfig::CMOCKA)
  if(OPENSSL_CRYPTO_LIBRARY MATCHES "\\.a$")
    target_compile_definitions(test_memory PRIVATE STATIC_OPENSSL)
  endif()
  add_unit_test(test_memory)

  # Tells a test that judges by real time whether the machine itself stood still (tests/stall.sh).
  add_executable(stall stall.c)
  target_link_libraries(stall PRIVATE triarch-flags Threads::Threads)

  # Programs that tests and benchmarks need beside the product.
  foreach(dir unit lab net bench compare)
    include(${dir}/programs.cmake)
  endforeach()
endif()
