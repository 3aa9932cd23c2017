# Writes the build version to version.h and, for cpack, to version.cmake.
# It consists of PROJECT_VERSION and the time and commit of the sources:
#   0.1.0+20261121.134502.gb0fbe5fb8e61
# Newer sources therefore give a newer package, and the same commit always gives the same version. A commit tagged
# vPROJECT_VERSION has no suffix. With uncommitted changes, the time is that of the newest changed file,
# and ".modified" is appended. A git archive records its commit in packaging/commit. Other source trees use the time of
# their newest file.
#
# Every build runs: cmake -D SOURCE=DIR -D PROJECT_VERSION=0.1.0 -D OUTPUT=DIR -P packaging/version.cmake
cmake_policy(VERSION 3.18)
set(parts CMakeLists.txt agent packaging pki templates vrrp) # a changed test does not change the version

function(git out)
  # Trust the checkout even if another user owns it, as is the case when root builds it.
  execute_process(COMMAND git -c "safe.directory=${SOURCE}" -C "${SOURCE}" ${ARGN}
    OUTPUT_VARIABLE text OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  string(REGEX REPLACE "[\r\n]+" ";" text "${text}")
  set(${out} "${text}" PARENT_SCOPE)
endfunction()

# Sets `time` to the newest modification time of these files, in seconds since 1970, unless it is already later.
function(newest time)
  foreach(file IN LISTS ARGN)
    file(TIMESTAMP "${SOURCE}/${file}" seconds "%s" UTC)
    if(seconds GREATER time)
      set(time ${seconds})
    endif()
  endforeach()
  set(time ${time} PARENT_SCOPE)
endfunction()

if(EXISTS "${SOURCE}/.git") # otherwise git would use an enclosing repository
  git(commit log -1 "--format=%ct %H")
else()
  file(STRINGS "${SOURCE}/packaging/commit" commit)
endif()

set(suffix "")
if(commit MATCHES "^([0-9]+) ([0-9a-f]+)$")
  set(time ${CMAKE_MATCH_1})
  string(SUBSTRING ${CMAKE_MATCH_2} 0 12 id)
  set(suffix ".g${id}")
  if(EXISTS "${SOURCE}/.git")
    git(changed status --porcelain --no-renames --untracked-files=all -- ${parts})
    git(tags tag --points-at HEAD)
    if(changed)
      list(TRANSFORM changed REPLACE "^.?. \"?([^\"]*)\"?$" "\\1") # strip the status letters
      newest(${time} ${changed})
      string(APPEND suffix .modified)
    elseif("v${PROJECT_VERSION}" IN_LIST tags)
      set(released TRUE)
    endif()
  endif()
else()
  list(TRANSFORM parts PREPEND "${SOURCE}/" OUTPUT_VARIABLE trees)
  list(TRANSFORM trees APPEND "/*")
  file(GLOB_RECURSE files RELATIVE "${SOURCE}" ${trees})
  newest(0 ${files})
endif()

set(version ${PROJECT_VERSION})
if(NOT released)
  set(ENV{SOURCE_DATE_EPOCH} ${time}) # string(TIMESTAMP) uses this as the current time
  string(TIMESTAMP now "%Y%m%d.%H%M%S" UTC)
  string(APPEND version "+${now}${suffix}")
endif()
file(CONFIGURE OUTPUT "${OUTPUT}/version.h" CONTENT "#define TRIARCH_VERSION \"@version@\"\n" @ONLY)
# CMake 3.18 drops the line breaks in CONTENT, but keeps those in a variable.
set(settings "set(version ${version})\nset(time ${time})\n")
file(CONFIGURE OUTPUT "${OUTPUT}/version.cmake" CONTENT "@settings@" @ONLY)
