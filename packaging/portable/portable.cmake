# What the portable release changes in the program and its packages. The static libraries need no setting: the sysroot has
# no shared version of them.
set(glibc_least 2.28)
set(systemd_least 239)

target_compile_options(triarch-flags INTERFACE -ffile-prefix-map=${CMAKE_SOURCE_DIR}=.) # __FILE__ must not name the checkout
target_sources(triarch PRIVATE ${CMAKE_CURRENT_LIST_DIR}/compat.c)
target_link_options(triarch PRIVATE LINKER:--wrap=curl_easy_init,--wrap=curl_easy_reset,--gc-sections,--as-needed)
# libkmod and libarchive load the system's OpenSSL, and must not bind to the functions of the static one.
target_link_options(triarch-flags INTERFACE LINKER:--exclude-libs,ALL)
add_custom_command(TARGET triarch POST_BUILD VERBATIM
  COMMAND ${CMAKE_CURRENT_LIST_DIR}/check-symbols $<TARGET_FILE:triarch> ${glibc_least} ${systemd_least})

install(DIRECTORY ${CMAKE_SYSROOT}/bundled DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${CMAKE_CURRENT_LIST_DIR}/README DESTINATION ${CMAKE_INSTALL_DOCDIR}/bundled)

string(REPLACE x86_64 amd64 architecture ${CMAKE_SYSTEM_PROCESSOR})
string(REPLACE aarch64 arm64 CPACK_DEBIAN_PACKAGE_ARCHITECTURE ${architecture})
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS OFF) # it would ask the build machine's libraries
set(CPACK_DEBIAN_PACKAGE_DEPENDS
  "dbus, libc6 (>= ${glibc_least}), libkmod2, libmnl0 (>= 1.0.4), libsystemd0 (>= ${systemd_least}), systemd (>= ${systemd_least}), zlib1g")
string(APPEND CPACK_DEBIAN_PACKAGE_RECOMMENDS ", ca-certificates")

set(CPACK_RPM_PACKAGE_ARCHITECTURE ${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_RPM_PACKAGE_REQUIRES "(dbus or dbus-1), systemd >= ${systemd_least}") # SUSE's name is dbus-1
set(CPACK_RPM_PACKAGE_LICENSE "Apache-2.0 AND MIT AND curl AND LGPL-2.1-or-later")
# Give every file the time of the commit; rpm's own clamping would keep the older times of a checkout. This also replaces the
# default step, whose strip may not know the architecture.
set(CPACK_RPM_SPEC_INSTALL_POST "find %{buildroot} -exec touch -h -d @$SOURCE_DATE_EPOCH {} +")
# rpm would add the links in /usr/lib/.build-id after that step, with the current time.
string(APPEND CPACK_RPM_SPEC_MORE_DEFINE "
%global _build_id_links none
%global use_source_date_epoch_as_buildtime 1
%global _buildhost reproducible")
