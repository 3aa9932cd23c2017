# Read by every cpack run. Sets the version of the last build, and selects the files specific to this package format.
include(${CPACK_TRIARCH_BUILD}/version.cmake)
set(CPACK_PACKAGE_VERSION ${version})
set(ENV{SOURCE_DATE_EPOCH} ${time})

string(TOLOWER ${CPACK_GENERATOR} kind)
set(CPACK_INSTALL_CMAKE_PROJECTS
  "${CPACK_TRIARCH_BUILD};triarch;Unspecified;/;${CPACK_TRIARCH_BUILD};triarch;${kind};/")

# Keep only one package per format in the directory, so that triarch_*.deb matches the newest.
file(GLOB old ${CPACK_PACKAGE_DIRECTORY}/triarch[-_]*.${kind})
if(old)
  file(REMOVE ${old})
endif()
