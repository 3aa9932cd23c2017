# Finishes the staged tree as Debian policy requires: adds a changelog that refers to CHANGELOG.md, compresses it and the
# man page, and makes all files world-readable regardless of the umask. cmake_install.cmake has set `doc`, `man` and `build`.
set(root "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}")
include(${build}/version.cmake)
set(ENV{SOURCE_DATE_EPOCH} ${time})
string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(WRITE ${root}/${doc}/changelog "triarch (${version}) unstable; urgency=medium

  * Built from the sources of this date. See CHANGELOG.md for changes.

 -- triarch developers <>  ${date}
")
execute_process(COMMAND gzip -9nf ${root}/${doc}/changelog ${root}/${man}/man8/triarch.8 RESULT_VARIABLE gzip)
execute_process(COMMAND chmod -R u=rwX,go=rX ${root} RESULT_VARIABLE chmod)
if(NOT gzip EQUAL 0 OR NOT chmod EQUAL 0)
  message(FATAL_ERROR "failed to finish the package's files in ${root}")
endif()
