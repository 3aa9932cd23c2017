cmake_minimum_required(VERSION 4.4)
project(triarch VERSION 0.7.0 LANGUAGES C
        DESCRIPTION "Highly available Kubernetes control plane from three Linux machines")

# Clang builds the sanitized programs, the fuzz targets and the portable release. packaging/toolchain looks for the same versions.
if(NOT "${CMAKE_C_COMPILER_ID}" MATCHES "^(GNU|Clang)$"
   OR (CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_C_COMPILER_VERSION VERSION_LESS 16)
   OR (CMAKE_C_COMPILER_ID STREQUAL Clang AND CMAKE_C_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "${CMAKE_C_COMPILER} is ${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}, but triarch needs GCC 16 or Clang 22. "
    "Install one of them, and run CMake again with: --fresh -DCMAKE_C_COMPILER=PROGRAM")
endif()

# The defaults build only the program. The presets add the tests and -Werror.
option(TRIARCH_SANITIZE "build with AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(TRIARCH_FUZZ "build the libFuzzer targets (needs clang)" OFF)
option(TRIARCH_TESTS "build the tests" OFF)
option(TRIARCH_UNIT "build the unit programs, too" ON)
option(TRIARCH_PORTABLE "build the portable release; packaging/release sets this" OFF)

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

include(GNUInstallDirs)
find_package(PkgConfig REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_package(Threads REQUIRED)
# The minimum versions are those of Debian 11, where `tests/run suites/bullseye` builds and tests triarch, or the one that
# introduced the newest feature that triarch uses. The first two are also dependencies of the packages.
set(curl_least 7.74.0)
set(systemd_least 247)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=${curl_least})
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd>=${systemd_least})
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson>=2.11) # json_sprintf()
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.72)
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl>=1.0.3) # mnl_attr_parse_payload()
pkg_check_modules(KMOD REQUIRED IMPORTED_TARGET libkmod)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2>=1.12.0) # nghttp2_session_set_local_window_size()
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(ARCHIVE REQUIRED libarchive>=3.3.3) # zstd; headers only, see agent/base/common/archive_lib.h
pkg_check_modules(NFTABLES REQUIRED libnftables) # header only, see agent/failover/balance/kernel.c

add_library(triarch-flags INTERFACE)
target_compile_definitions(triarch-flags INTERFACE _GNU_SOURCE)
target_include_directories(triarch-flags INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
target_compile_options(triarch-flags INTERFACE
  -Wall -Wextra -Wshadow -Wconversion -Wno-sign-conversion -Wmissing-prototypes -Wvla -Wformat=2 -Wundef -Wpointer-arith
  -Wwrite-strings -fno-strict-aliasing -fstrict-flex-arrays=3)
if(CMAKE_C_COMPILER_ID STREQUAL Clang) # one enumeration may reserve a range for another, as in VRRP_SEAL_LEASE + type
  target_compile_options(triarch-flags INTERFACE -Wno-enum-enum-conversion)
endif()
if(TRIARCH_SANITIZE)
  target_compile_options(triarch-flags INTERFACE -fsanitize=address,undefined
    -fno-sanitize-recover=undefined -fno-omit-frame-pointer)
  target_link_options(triarch-flags INTERFACE -fsanitize=address,undefined)
else()
  # Debian 13's hardening, and zeroed locals, which would hide a missing initialization from the sanitized tests.
  # tests/package/check_hardening looks for all of it in the packages.
  target_compile_options(triarch-flags INTERFACE -fstack-protector-strong -fstack-clash-protection -ftrivial-auto-var-init=zero)
  # POSITION_INDEPENDENT_CODE would give the static libraries -fPIC, with which GCC inlines less. A test has a module.
  set(is_program "$<NOT:$<STREQUAL:$<TARGET_PROPERTY:TYPE>,MODULE_LIBRARY>>")
  target_compile_options(triarch-flags INTERFACE $<${is_program}:-fPIE>)
  target_link_options(triarch-flags INTERFACE $<${is_program}:-pie> LINKER:-z,relro,-z,now)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    target_compile_options(triarch-flags INTERFACE -fcf-protection)
  elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
    target_compile_options(triarch-flags INTERFACE -mbranch-protection=standard)
  endif()
  # A level in CFLAGS is the distribution's choice. An older glibc, such as the portable release's, treats 3 as 2.
  if(CMAKE_BUILD_TYPE MATCHES "Rel" AND NOT CMAKE_C_FLAGS MATCHES _FORTIFY_SOURCE)
    target_compile_options(triarch-flags INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3)
  endif()
endif()
if(TRIARCH_FUZZ)
  target_compile_options(triarch-flags INTERFACE -fsanitize=fuzzer-no-link)
endif()

# Each folder has one purpose (docs/contributing/hacking.md) and is one static library. A folder may use only the folders listed above it,
# and vrrp/ and templates/ must not use each other. tests/layers checks every #include against this list.
function(triarch_library dir)
  string(REGEX REPLACE "/(.*/)?" "-" name triarch-${dir}) # without the group: triarch-agent-config
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
  if(dir MATCHES "^agent/cli/") # one library, because the command tree and the commands refer to each other
    target_sources(triarch-agent-cli PRIVATE ${sources})
    return()
  endif()
  add_library(${name} STATIC ${sources})
  get_property(above GLOBAL PROPERTY triarch_above)
  if(dir MATCHES "^(vrrp|templates)")
    string(REGEX MATCH "^[a-z]+" top ${dir})
    list(FILTER above INCLUDE REGEX "^triarch-(agent-util|pki|${top})")
  endif()
  list(REVERSE above) # users first, so that the linker resolves feature_list in two passes
  target_link_libraries(${name} PUBLIC triarch-flags ${ARGN} ${above})
  set_property(GLOBAL APPEND PROPERTY triarch_above ${name})
endfunction()

# base: reading, writing and talking to other programs; pki, templates and vrrp need only util
triarch_library(agent/base/util OpenSSL::Crypto Threads::Threads ${CMAKE_DL_LIBS})
triarch_library(pki OpenSSL::Crypto PkgConfig::YAML)
triarch_library(templates PkgConfig::YAML)
triarch_library(vrrp/protocol OpenSSL::Crypto)
triarch_library(vrrp/link PkgConfig::MNL PkgConfig::SYSTEMD)
triarch_library(vrrp/router)
triarch_library(agent/base/common PkgConfig::YAML PkgConfig::JANSSON)
triarch_library(agent/base/config)
triarch_library(agent/base/tls OpenSSL::SSL)
triarch_library(agent/base/clients PkgConfig::CURL PkgConfig::SYSTEMD PkgConfig::NGHTTP2)

# state: what the cluster stores, and the files that follow from it
triarch_library(agent/state/keys)
triarch_library(agent/state/render)
triarch_library(agent/state/members)
triarch_library(agent/state/generation)
triarch_library(agent/state/manifests PkgConfig::ZLIB)

# machine: what triarch does to this host
triarch_library(agent/machine/host PkgConfig::KMOD PkgConfig::MNL)
triarch_library(agent/machine/runtime)
triarch_library(agent/machine/bundle)
triarch_library(agent/machine/images)

# failover: which master holds which address, and which has failed
triarch_library(agent/failover/health)
triarch_library(agent/failover/decision)
triarch_library(agent/failover/services Threads::Threads ${CMAKE_DL_LIBS})
triarch_library(agent/failover/dns)
triarch_library(agent/failover/nodes)
triarch_library(agent/failover/balance)
triarch_library(agent/failover/status PkgConfig::MICROHTTPD)
triarch_library(agent/failover/daemon)

# setup: how a machine enters and leaves the cluster
triarch_library(agent/setup/approver)
triarch_library(agent/setup/enroll)
triarch_library(agent/setup/preflight)
triarch_library(agent/setup/init)
triarch_library(agent/setup/pods)
triarch_library(agent/setup/journal)
triarch_library(agent/setup/reset)
triarch_library(agent/setup/join)

# diagnostics: what happened
triarch_library(agent/diagnostics/logs PkgConfig::ZLIB)
triarch_library(agent/diagnostics/report)
triarch_library(agent/diagnostics/check)

# lifecycle: how a running cluster changes
triarch_library(agent/lifecycle/snapshot)
triarch_library(agent/lifecycle/certs)
triarch_library(agent/lifecycle/drain)
triarch_library(agent/lifecycle/maintenance)
triarch_library(agent/lifecycle/node)
triarch_library(agent/lifecycle/node/halt Threads::Threads)
triarch_library(agent/lifecycle/remove)
triarch_library(agent/lifecycle/rollout/core)
triarch_library(agent/lifecycle/rollout/apply)
triarch_library(agent/lifecycle/rollout/propose)
triarch_library(agent/lifecycle/shutdown)
triarch_library(agent/lifecycle/recheck)
triarch_library(agent/lifecycle/rollout/control)
triarch_library(agent/lifecycle/node/workers)
triarch_library(agent/lifecycle/features/pool)
triarch_library(agent/lifecycle/features/profile)
triarch_library(agent/lifecycle/features/api_service)
triarch_library(agent/lifecycle/features/encryption)
triarch_library(agent/lifecycle/features/rotation)
triarch_library(agent/lifecycle/features/content)
triarch_library(agent/lifecycle/features/image_tags)
triarch_library(agent/lifecycle/features/reserve)
triarch_library(agent/lifecycle/features)
triarch_library(agent/lifecycle/repair)
triarch_library(agent/lifecycle/recover)
triarch_library(agent/lifecycle/adopt)
triarch_library(agent/lifecycle/readdress)

# cli: the commands
triarch_library(agent/cli)
triarch_library(agent/cli/tree)
triarch_library(agent/cli/common)
triarch_library(agent/cli/change)
triarch_library(agent/cli/status)
triarch_library(agent/cli/setup)
triarch_library(agent/cli/operate)
triarch_library(agent/cli/config)
triarch_library(agent/cli/applications)
triarch_library(agent/cli/certs)
triarch_library(agent/cli/backup)
triarch_library(agent/cli/diagnose)
# The only upward reference: the rollout engine reads feature_list (agent/lifecycle/rollout/core/feature.h).
target_link_libraries(triarch-agent-core INTERFACE $<LINK_ONLY:triarch-agent-features>)

# Generate version.h. Sanitizer builds are never packaged and use a fixed version, so that a commit does not relink all tests.
if(TRIARCH_SANITIZE)
  file(CONFIGURE OUTPUT version.h CONTENT "#define TRIARCH_VERSION \"@PROJECT_VERSION@\"\n" @ONLY)
else()
  add_custom_target(triarch-version BYPRODUCTS version.h version.cmake COMMENT "" VERBATIM
    COMMAND ${CMAKE_COMMAND} -D SOURCE=${CMAKE_SOURCE_DIR} -D PROJECT_VERSION=${PROJECT_VERSION}
      -D OUTPUT=${CMAKE_BINARY_DIR} -P ${CMAKE_SOURCE_DIR}/packaging/version.cmake)
  foreach(user clients enroll node propose workers snapshot status daemon report cli)
    add_dependencies(triarch-agent-${user} triarch-version)
  endforeach()
endif()

include(templates/embed.cmake OPTIONAL)

add_executable(triarch agent/main.c)
target_link_libraries(triarch PRIVATE triarch-agent-cli)

include(packaging/install.cmake OPTIONAL)

if(TRIARCH_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
