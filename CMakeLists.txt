cmake_minimum_required(VERSION 3.25)
project(triarch VERSION 0.2.0 LANGUAGES C
        DESCRIPTION "Highly available Kubernetes control plane from three Linux machines")

option(TRIARCH_SANITIZE "build with AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(TRIARCH_FUZZ "build the libFuzzer targets (needs clang)" OFF)
option(TRIARCH_TESTS "build the tests" ON)
option(TRIARCH_UNIT "build the unit programs, too" ON)
option(TRIARCH_WERROR "treat warnings as errors" ON)

set(CMAKE_C_STANDARD 17)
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
# Each minimum version is the one that introduced the newest feature that triarch uses.
set(curl_least 7.87.0) # CURLOPT_CA_CACHE_TIMEOUT; also a dependency of the packages
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=${curl_least})
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd>=252)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson>=2.11) # json_sprintf()
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd>=0.9.74) # MHD_HTTP_CONTENT_TOO_LARGE
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl>=1.0.3) # mnl_attr_parse_payload()
pkg_check_modules(KMOD REQUIRED IMPORTED_TARGET libkmod)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2>=1.12.0) # nghttp2_session_set_local_window_size()
pkg_check_modules(ARCHIVE REQUIRED libarchive>=3.3.3) # zstd; headers only, see agent/base/archive_lib.h
pkg_check_modules(NFTABLES REQUIRED libnftables) # header only, see agent/daemon/balance_kernel.c

add_library(triarch-flags INTERFACE)
target_compile_definitions(triarch-flags INTERFACE _GNU_SOURCE)
target_include_directories(triarch-flags INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
target_compile_options(triarch-flags INTERFACE
  -Wall -Wextra -Wshadow -Wconversion -Wno-sign-conversion -Wstrict-prototypes
  -Wmissing-prototypes -Wvla -Wformat=2 -Wundef -Wpointer-arith -Wwrite-strings
  -fno-strict-aliasing -fno-common)
if(TRIARCH_WERROR)
  target_compile_options(triarch-flags INTERFACE -Werror)
endif()
if(TRIARCH_SANITIZE)
  target_compile_options(triarch-flags INTERFACE -fsanitize=address,undefined
    -fno-sanitize-recover=undefined -fno-omit-frame-pointer)
  target_link_options(triarch-flags INTERFACE -fsanitize=address,undefined)
else()
  target_compile_options(triarch-flags INTERFACE -fstack-protector-strong)
  target_link_options(triarch-flags INTERFACE -Wl,-z,relro,-z,now)
  if(CMAKE_BUILD_TYPE MATCHES "Rel")
    target_compile_options(triarch-flags INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
  endif()
endif()
if(TRIARCH_FUZZ)
  target_compile_options(triarch-flags INTERFACE -fsanitize=fuzzer-no-link)
endif()

# Each folder has one purpose (docs/hacking.md) and is one static library. A folder may use only the folders listed above it,
# and vrrp/ and templates/ must not use each other. tests/layers checks every #include against this list.
function(triarch_library dir)
  string(REPLACE "/" "-" name triarch-${dir})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
  add_library(${name} STATIC ${sources})
  get_property(above GLOBAL PROPERTY triarch_above)
  if(dir MATCHES "^(vrrp|templates)")
    string(REGEX MATCH "^[a-z]+" top ${dir})
    list(FILTER above INCLUDE REGEX "^triarch-(agent-util|pki|${top})")
  endif()
  target_link_libraries(${name} PUBLIC triarch-flags ${ARGN} ${above})
  set_property(GLOBAL APPEND PROPERTY triarch_above ${name})
endfunction()

triarch_library(agent/util OpenSSL::Crypto)
triarch_library(pki OpenSSL::Crypto PkgConfig::YAML)
triarch_library(templates PkgConfig::YAML)
triarch_library(vrrp/protocol OpenSSL::Crypto)
triarch_library(vrrp/link PkgConfig::MNL PkgConfig::SYSTEMD)
triarch_library(vrrp/router)
triarch_library(agent/base PkgConfig::YAML PkgConfig::JANSSON)
triarch_library(agent/config)
triarch_library(agent/clients OpenSSL::SSL PkgConfig::CURL PkgConfig::SYSTEMD PkgConfig::NGHTTP2)
triarch_library(agent/dns)
triarch_library(agent/render)
triarch_library(agent/members)
triarch_library(agent/generation)
triarch_library(agent/host PkgConfig::KMOD PkgConfig::MNL)
triarch_library(agent/runtime Threads::Threads)
triarch_library(agent/health)
triarch_library(agent/daemon PkgConfig::MICROHTTPD)
triarch_library(agent/enroll)
triarch_library(agent/preflight)
triarch_library(agent/init)
triarch_library(agent/join)
triarch_library(agent/snapshot)
triarch_library(agent/certs)
triarch_library(agent/maintenance)
triarch_library(agent/remove)
triarch_library(agent/rollout)
triarch_library(agent/recover)
triarch_library(agent/adopt)
triarch_library(agent/report)
triarch_library(agent/cli)

# Generate version.h. Sanitizer builds are never packaged and use a fixed version, so that a commit does not relink all tests.
if(TRIARCH_SANITIZE)
  file(CONFIGURE OUTPUT version.h @ONLY CONTENT "#define TRIARCH_VERSION \"@PROJECT_VERSION@\"\n")
else()
  add_custom_target(triarch-version BYPRODUCTS version.h version.cmake COMMENT "" VERBATIM
    COMMAND ${CMAKE_COMMAND} -D SOURCE=${CMAKE_SOURCE_DIR} -D PROJECT_VERSION=${PROJECT_VERSION}
      -D OUTPUT=${CMAKE_BINARY_DIR} -P ${CMAKE_SOURCE_DIR}/packaging/version.cmake)
  foreach(user clients snapshot daemon report cli)
    add_dependencies(triarch-agent-${user} triarch-version)
  endforeach()
endif()

include(templates/embed.cmake OPTIONAL)
include(packaging/completion/embed.cmake)

add_executable(triarch agent/main.c)
target_link_libraries(triarch PRIVATE triarch-agent-cli)

include(packaging/install.cmake OPTIONAL)

if(TRIARCH_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
