# What a distribution expects where. Units, users and directories go below lib/ (not lib64/) of the prefix:
# systemd looks there in /usr and in /usr/local.
install(TARGETS triarch RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

set(units ${CMAKE_BINARY_DIR}/units)
foreach(unit triarch-agent.service triarch-enroll.service triarch-reconcile.service
             triarch-time.service triarch-certs.service triarch-snapshot.service
             triarch-upkeep.service triarch-retire.service triarch-watch.service triarch-dns.service)
  configure_file(packaging/systemd/${unit}.in ${units}/${unit} @ONLY)
  install(FILES ${units}/${unit} DESTINATION lib/systemd/system)
endforeach()
install(FILES packaging/systemd/triarch-enroll.socket packaging/systemd/triarch-time.path packaging/systemd/triarch-retire.path
  DESTINATION lib/systemd/system)
# Upkeep is wanted by what each machine has, so that a cluster of an older release gets it with the package. Where there is no
# cluster the units do nothing; `systemctl mask` turns one off.
set(timers triarch-certs.timer triarch-snapshot.timer triarch-upkeep.timer)
list(TRANSFORM timers PREPEND packaging/systemd/ OUTPUT_VARIABLE files)
install(FILES ${files} DESTINATION lib/systemd/system)
list(TRANSFORM timers PREPEND timers.target/)
foreach(wanted kubelet.service/triarch-certs.service ${timers})
  get_filename_component(by ${wanted} DIRECTORY)
  get_filename_component(unit ${wanted} NAME)
  file(MAKE_DIRECTORY ${units}/${by}.wants)
  file(CREATE_LINK ../${unit} ${units}/${by}.wants/${unit} SYMBOLIC)
  install(FILES ${units}/${by}.wants/${unit} DESTINATION lib/systemd/system/${by}.wants)
endforeach()
install(FILES packaging/triarch.sysusers DESTINATION lib/sysusers.d RENAME triarch.conf)
install(FILES packaging/triarch.tmpfiles DESTINATION lib/tmpfiles.d RENAME triarch.conf)
install(FILES packaging/triarch-vmac.network DESTINATION lib/systemd/network RENAME 00-triarch-vmac.network)
install(FILES packaging/triarch-vmac.nm.conf DESTINATION lib/NetworkManager/conf.d RENAME triarch-vmac.conf)
install(FILES packaging/triarch.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES README.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} FILES_MATCHING PATTERN "*.md")

# The packages: `cpack -G DEB` or `cpack -G RPM` in the build directory. What one kind alone has is a component of its name.
install(FILES packaging/deb/copyright DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT deb EXCLUDE_FROM_ALL)
install(FILES packaging/deb/lintian-overrides DESTINATION ${CMAKE_INSTALL_DATADIR}/lintian/overrides RENAME triarch
  COMPONENT deb EXCLUDE_FROM_ALL)
install(CODE "set(doc ${CMAKE_INSTALL_DOCDIR})\nset(man ${CMAKE_INSTALL_MANDIR})\nset(build ${CMAKE_BINARY_DIR})"
  COMPONENT deb EXCLUDE_FROM_ALL)
install(SCRIPT packaging/deb/finish.cmake COMPONENT deb EXCLUDE_FROM_ALL)
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/licenses/triarch COMPONENT rpm) # Debian has it in common-licenses

set(scripts ${CMAKE_BINARY_DIR}/scripts)
file(READ packaging/scripts/common common)
foreach(script deb/postinst deb/prerm deb/postrm rpm/post rpm/preun rpm/postun)
  file(READ packaging/${script} text)
  string(PREPEND text "${common}\n")
  if(script MATCHES "^deb/")
    string(PREPEND text "#!/bin/sh\nset -e\n")
  else()
    string(REPLACE "%" "%%" text "${text}") # a spec file has macros
  endif()
  file(GENERATE OUTPUT ${scripts}/${script} CONTENT "${text}"
    FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS packaging/${script} packaging/scripts/common)
endforeach()

set(CPACK_GENERATOR DEB)
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_SOURCE_DIR}/packaging/cpack.cmake) # the version, and the component of the kind
set(CPACK_TRIARCH_BUILD ${CMAKE_BINARY_DIR})
set(CPACK_PACKAGE_NAME triarch)
set(CPACK_PACKAGE_CONTACT "triarch developers <dev@triarch.dev>")
set(CPACK_PACKAGE_VENDOR "triarch developers")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "${PROJECT_DESCRIPTION}")
set(description
  "triarch init on the first machine and triarch join on the others make a
highly available control plane: certificates, static pods, etcd members, and
a node agent that keeps a virtual IP alive by VRRP and health checks.")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)

set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "${description}")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
# libcurl's options have no symbols that dpkg-shlibdeps could tell their age by.
set(CPACK_DEBIAN_PACKAGE_DEPENDS "dbus, libcurl4 (>= ${curl_least}), systemd (>= 252)")
# Beside chrony the libraries that are loaded when they are needed: images save and load, snapshots, apiServerLoadBalancing.
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "chrony, libarchive13, libnftables1")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA "${scripts}/deb/postinst;${scripts}/deb/prerm;${scripts}/deb/postrm")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_RPM_PACKAGE_DESCRIPTION "${description}")
set(CPACK_RPM_FILE_NAME RPM-DEFAULT)
set(CPACK_RPM_PACKAGE_LICENSE Apache-2.0)
set(CPACK_RPM_PACKAGE_GROUP Unspecified)
set(CPACK_PACKAGE_RELOCATABLE OFF) # the units name /usr/bin
set(CPACK_RPM_PACKAGE_REQUIRES "dbus, systemd >= 252, libcurl >= ${curl_least}") # other libraries by their sonames
set(CPACK_RPM_PACKAGE_REQUIRES_POST systemd)
set(CPACK_RPM_PACKAGE_REQUIRES_PREUN systemd)
# Debian's libcurl has versions at its symbols, others have none.
set(CPACK_RPM_SPEC_MORE_DEFINE "%global __requires_exclude CURL_OPENSSL
Recommends: chrony, libarchive.so.13()(64bit), libnftables.so.1()(64bit)")
set(CPACK_RPM_POST_INSTALL_SCRIPT_FILE ${scripts}/rpm/post)
set(CPACK_RPM_PRE_UNINSTALL_SCRIPT_FILE ${scripts}/rpm/preun)
set(CPACK_RPM_POST_UNINSTALL_SCRIPT_FILE ${scripts}/rpm/postun)
# Directories of the system, which no package may own.
set(CPACK_RPM_EXCLUDE_FROM_AUTO_FILELIST_ADDITION /usr/lib/systemd /usr/lib/systemd/system /usr/lib/systemd/network
  /usr/lib/systemd/system/kubelet.service.wants /usr/lib/systemd/system/timers.target.wants /usr/lib/sysusers.d
  /usr/lib/tmpfiles.d /usr/lib/NetworkManager /usr/lib/NetworkManager/conf.d /usr/share/licenses /usr/share/man /usr/share/man/man8)
set(CPACK_RPM_DEFAULT_DIR_PERMISSIONS # whatever the umask is
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_RPM_USER_FILELIST "%license /usr/share/licenses/triarch/LICENSE")
include(CPack)
