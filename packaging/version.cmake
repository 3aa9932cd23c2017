# Writes the build version to version.h and, for cpack, to version.cmake.
# It consists of PROJECT_VERSION and the time and commit of the sources:
#   0.1.0+20261121.134502.gb0fbe5fb8e61
# Newer sources therefore give a newer package, and the same commit always gives the same version.
# With uncommitted changes, the time is that of the newest changed file,
# and ".modified" is appended. A git archive records its commit in packaging/commit. Other source trees use the time of
# their newest file.
#
# A release has no suffix. packaging/marker has its number, its time and a digest of its sources, so a clone, a shallow clone
# and an archive agree, and the next change of those sources gets a suffix again. With -D MARK=ON, this script writes that file.
#
# Every build runs: cmake -D SOURCE=DIR -D PROJECT_VERSION=0.1.0 -D OUTPUT=DIR -P packaging/version.cmake
cmake_policy(VERSION 4.4)
set(parts CMakeLists.txt agent packaging pki templates vrrp) # a changed test does not change the version
set(marker "${SOURCE}/packaging/marker")
# Everything that the packages are made from. The documents are in them too.
set(release_parts ${parts} docs CHANGELOG.md LICENSE README.md README.zh-CN.md SECURITY.md)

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

# Sets `files` to the sorted files in these parts of the source.
function(list_files)
  set(files "")
  foreach(part IN LISTS ARGN)
    if(IS_DIRECTORY "${SOURCE}/${part}")
      file(GLOB_RECURSE found RELATIVE "${SOURCE}" "${SOURCE}/${part}/*")
      list(APPEND files ${found})
    else()
      list(APPEND files ${part})
    endif()
  endforeach()
  list(SORT files)
  set(files ${files} PARENT_SCOPE)
endfunction()

# Sets `digest` from the names and contents of the release's sources.
function(digest_sources)
  list_files(${release_parts})
  list(FILTER files EXCLUDE REGEX "^packaging/(marker|commit)$|/__pycache__/") # git archive rewrites "commit"
  set(sums "")
  foreach(file IN LISTS files)
    if(EXISTS "${SOURCE}/${file}" AND NOT IS_DIRECTORY "${SOURCE}/${file}") # an editor's lock is a dangling link
      file(SHA256 "${SOURCE}/${file}" sum)
      string(APPEND sums "${sum} ${file}\n")
    endif()
  endforeach()
  string(SHA256 digest "${sums}")
  set(digest ${digest} PARENT_SCOPE)
endfunction()

if(MARK)
  git(untracked ls-files --others --exclude=__pycache__ --exclude=/packaging/marker -- ${release_parts})
  if(untracked)
    message(FATAL_ERROR "cannot mark a release, because a clone would lack these files: ${untracked}. Add or remove them")
  endif()
  digest_sources()
  string(TIMESTAMP time "%s" UTC)
  file(WRITE "${marker}" "# Written by packaging/mark: the latest release, its time, and the digest of its sources.\n"
    "${PROJECT_VERSION} ${time} ${digest}\n")
  return()
endif()

if(EXISTS "${marker}")
  digest_sources()
  file(STRINGS "${marker}" released REGEX "^${PROJECT_VERSION} [0-9]+ ${digest}$")
endif()

if(EXISTS "${SOURCE}/.git") # otherwise git would use an enclosing repository
  git(commit log -1 "--format=%ct %H")
else()
  file(STRINGS "${SOURCE}/packaging/commit" commit)
endif()

set(suffix "")
if(released MATCHES " ([0-9]+) ")
  set(time ${CMAKE_MATCH_1})
elseif(commit MATCHES "^([0-9]+) ([0-9a-f]+)$")
  set(time ${CMAKE_MATCH_1})
  string(SUBSTRING ${CMAKE_MATCH_2} 0 12 id)
  set(suffix ".g${id}")
  if(EXISTS "${SOURCE}/.git")
    git(changed status --porcelain --no-renames --untracked-files=all -- ${parts})
    if(changed)
      list(TRANSFORM changed REPLACE "^.?. \"?([^\"]*)\"?$" "\\1") # strip the status letters
      newest(${time} ${changed})
      string(APPEND suffix .modified)
    endif()
  endif()
else()
  list_files(${parts})
  newest(0 ${files})
endif()

set(version ${PROJECT_VERSION})
if(NOT released)
  set(ENV{SOURCE_DATE_EPOCH} ${time}) # string(TIMESTAMP) uses this as the current time
  string(TIMESTAMP now "%Y%m%d.%H%M%S" UTC)
  string(APPEND version "+${now}${suffix}")
endif()
file(CONFIGURE OUTPUT "${OUTPUT}/version.h" CONTENT "#define TRIARCH_VERSION \"@version@\"\n" @ONLY)
file(CONFIGURE OUTPUT "${OUTPUT}/version.cmake" CONTENT "set(version @version@)\nset(time @time@)\n" @ONLY)
