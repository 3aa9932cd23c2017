# Installation rules. Units, sysusers and tmpfiles go below lib/ (not lib64/) of the prefix, because
# systemd searches that directory in both /usr and /usr/local.
install(TARGETS triarch RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

set(units ${CMAKE_BINARY_DIR}/units)
foreach(unit triarch-agent.service triarch-enroll.service triarch-reconcile.service
             triarch-time.service triarch-certs.service triarch-snapshot.service triarch-adopt.service
             triarch-readdress.service triarch-content.service triarch-node-images.service triarch-etcd-guard.service
             triarch-upkeep.service triarch-retire.service triarch-watch.service triarch-dns.service
             triarch-repair.service triarch-workers.service triarch-node-sync.service triarch-clock.service
             triarch-services.service triarch-approver.service triarch-bundle@.service triarch-logs@.service
             triarch-node-shutdown.service)
  configure_file(packaging/systemd/${unit}.in ${units}/${unit} @ONLY)
  install(FILES ${units}/${unit} DESTINATION lib/systemd/system)
endforeach()
install(FILES packaging/systemd/triarch-enroll.socket packaging/systemd/triarch-time.path packaging/systemd/triarch-retire.path
  packaging/systemd/triarch-bundle.socket packaging/systemd/triarch-logs.socket packaging/systemd/triarch-node-sync.timer
  DESTINATION lib/systemd/system)
# The maintenance units are wanted by units that every machine has, so that upgrading the package enables them on existing
# clusters. Without a cluster they do nothing. Use `systemctl mask` to disable one.
set(timers triarch-certs.timer triarch-snapshot.timer triarch-upkeep.timer triarch-clock.timer)
list(TRANSFORM timers PREPEND packaging/systemd/ OUTPUT_VARIABLE files)
install(FILES ${files} DESTINATION lib/systemd/system)
list(TRANSFORM timers PREPEND timers.target/)
foreach(wanted kubelet.service/triarch-certs.service kubelet.service/triarch-clock.service kubelet.service/triarch-etcd-guard.service
               kubelet.service/triarch-node-shutdown.service ${timers})
  get_filename_component(by ${wanted} DIRECTORY)
  get_filename_component(unit ${wanted} NAME)
  file(MAKE_DIRECTORY ${units}/${by}.wants)
  file(CREATE_LINK ../${unit} ${units}/${by}.wants/${unit} SYMBOLIC)
  install(FILES ${units}/${by}.wants/${unit} DESTINATION lib/systemd/system/${by}.wants)
endforeach()
configure_file(packaging/triarch-kubelet.conf.in ${units}/20-triarch-clone-guard.conf @ONLY)
install(FILES ${units}/20-triarch-clone-guard.conf DESTINATION lib/systemd/system/kubelet.service.d)
foreach(runtime cri-containerd crio docker)
  install(FILES packaging/triarch-container.conf DESTINATION lib/systemd/system/${runtime}-.scope.d RENAME 20-triarch-node-shutdown.conf)
endforeach()
install(FILES packaging/triarch.sysusers DESTINATION lib/sysusers.d RENAME triarch.conf)
install(FILES packaging/triarch.tmpfiles DESTINATION lib/tmpfiles.d RENAME triarch.conf)
install(FILES packaging/triarch-vmac.network DESTINATION lib/systemd/network RENAME 00-triarch-vmac.network)
install(FILES packaging/triarch-vmac.nm.conf DESTINATION lib/NetworkManager/conf.d RENAME triarch-vmac.conf)
install(FILES packaging/triarch.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES packaging/completion/triarch.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME triarch)
install(FILES packaging/completion/triarch.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
install(FILES README.md README.zh-CN.md CHANGELOG.md SECURITY.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} FILES_MATCHING PATTERN "*.md" PATTERN "*.yaml" PATTERN "*.png" PATTERN "*.svg")
install(FILES packaging/triarch.schema.json packaging/monitoring/prometheus-alerts.yaml packaging/monitoring/grafana-dashboard.json
  packaging/monitoring/alertmanager.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/triarch)

# Packages: run `cpack -G DEB` or `cpack -G RPM` in the build directory. Format-specific files are in the components deb and rpm.
# Debian's zsh searches vendor-completions in /usr. Other distributions, and all of them in /usr/local, search site-functions.
install(FILES packaging/completion/triarch.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions RENAME _triarch
  COMPONENT deb EXCLUDE_FROM_ALL)
install(FILES packaging/completion/triarch.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions RENAME _triarch COMPONENT rpm)
install(FILES packaging/deb/copyright DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT deb EXCLUDE_FROM_ALL)
install(FILES packaging/deb/lintian-overrides DESTINATION ${CMAKE_INSTALL_DATADIR}/lintian/overrides RENAME triarch
  COMPONENT deb EXCLUDE_FROM_ALL)
install(CODE "set(doc ${CMAKE_INSTALL_DOCDIR})\nset(man ${CMAKE_INSTALL_MANDIR})\nset(build ${CMAKE_BINARY_DIR})"
  COMPONENT deb EXCLUDE_FROM_ALL)
install(SCRIPT packaging/deb/finish.cmake COMPONENT deb EXCLUDE_FROM_ALL)
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/licenses/triarch COMPONENT rpm) # Debian has it in common-licenses

set(scripts ${CMAKE_BINARY_DIR}/scripts)
file(READ packaging/scripts/common common)
foreach(script deb/postinst deb/prerm deb/postrm rpm/post rpm/preun rpm/postun tar/install tar/uninstall)
  file(READ packaging/${script} text)
  string(PREPEND text "${common}\n")
  if(script MATCHES "^(deb|tar)/")
    string(PREPEND text "#!/bin/sh\nset -e\n")
  else()
    string(REPLACE "%" "%%" text "${text}") # % starts a macro in a spec file
  endif()
  get_filename_component(format ${script} DIRECTORY)
  file(WRITE ${scripts}/text/${script} "${text}")
  file(REMOVE ${scripts}/${script}) # file(COPY) skips a file with the same time stamp
  file(COPY ${scripts}/text/${script} DESTINATION ${scripts}/${format}
    FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS packaging/${script} packaging/scripts/common)
endforeach()

set(CPACK_GENERATOR DEB)
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_SOURCE_DIR}/packaging/cpack.cmake) # sets the version and the component
set(CPACK_TRIARCH_BUILD ${CMAKE_BINARY_DIR})
set(CPACK_PACKAGE_NAME triarch)
set(CPACK_PACKAGE_CONTACT "triarch developers") # the project has no email address
set(CPACK_PACKAGE_VENDOR "triarch developers")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "${PROJECT_DESCRIPTION}")
set(description
  "triarch sets up a highly available Kubernetes control plane. Run triarch init
on the first machine and triarch join on the others. It manages certificates,
static pods and etcd members, and its node agent provides a virtual IP (VIP)
with failover based on VRRP and health checks.")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)

set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "${description}")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
# libcurl's options have no symbols, so dpkg-shlibdeps cannot derive the minimum version.
set(CPACK_DEBIAN_PACKAGE_DEPENDS "dbus, libcurl4 (>= ${curl_least}), systemd (>= ${systemd_least})")
# chrony, and the libraries that are loaded on demand for images save and load, snapshots, and nftables rules.
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "chrony, libarchive13, libnftables1, util-linux-extra")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA "${scripts}/deb/postinst;${scripts}/deb/prerm;${scripts}/deb/postrm")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_RPM_PACKAGE_DESCRIPTION "${description}")
set(CPACK_RPM_FILE_NAME RPM-DEFAULT)
set(CPACK_RPM_PACKAGE_LICENSE Apache-2.0)
set(CPACK_RPM_PACKAGE_GROUP Unspecified)
set(CPACK_PACKAGE_RELOCATABLE OFF) # the units refer to /usr/bin
set(CPACK_RPM_PACKAGE_REQUIRES "dbus, systemd >= ${systemd_least}, libcurl >= ${curl_least}") # plus automatic soname dependencies
set(CPACK_RPM_PACKAGE_REQUIRES_POST systemd)
set(CPACK_RPM_PACKAGE_REQUIRES_PREUN systemd)
# Debian's libcurl has versioned symbols, but that of other distributions does not.
set(CPACK_RPM_SPEC_MORE_DEFINE "%global __requires_exclude CURL_OPENSSL
Recommends: chrony, libarchive.so.13()(64bit), libnftables.so.1()(64bit)")
set(CPACK_RPM_POST_INSTALL_SCRIPT_FILE ${scripts}/rpm/post)
set(CPACK_RPM_PRE_UNINSTALL_SCRIPT_FILE ${scripts}/rpm/preun)
set(CPACK_RPM_POST_UNINSTALL_SCRIPT_FILE ${scripts}/rpm/postun)
# System directories that this package must not own.
set(CPACK_RPM_EXCLUDE_FROM_AUTO_FILELIST_ADDITION /usr/lib/systemd /usr/lib/systemd/system /usr/lib/systemd/network
  /usr/lib/systemd/system/kubelet.service.d /usr/lib/systemd/system/kubelet.service.wants /usr/lib/systemd/system/timers.target.wants /usr/lib/sysusers.d
  /usr/lib/systemd/system/cri-containerd-.scope.d /usr/lib/systemd/system/crio-.scope.d /usr/lib/systemd/system/docker-.scope.d
  /usr/lib/tmpfiles.d /usr/lib/NetworkManager /usr/lib/NetworkManager/conf.d /usr/share/licenses /usr/share/man /usr/share/man/man8
  /usr/share/bash-completion /usr/share/bash-completion/completions /usr/share/zsh /usr/share/zsh/site-functions
  /usr/share/fish /usr/share/fish/vendor_completions.d)
set(CPACK_RPM_DEFAULT_DIR_PERMISSIONS # independent of the umask
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_RPM_USER_FILELIST "%license /usr/share/licenses/triarch/LICENSE")
if(TRIARCH_PORTABLE)
  include(packaging/portable/portable.cmake)
endif()
include(CPack)
