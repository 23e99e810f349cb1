# Writes OUTPUT, the source that defines FUNCTION, which HEADER declares. Runs at every build, and
# touches the file only when the commit has changed.
#
# Without a repository in SOURCE, the commit is the one that `git archive` substituted below, or
# empty. A repository that merely contains SOURCE belongs to another project and is ignored.
cmake_minimum_required(VERSION 4.4)
if(NOT DEFINED FUNCTION)
  set(HEADER io/version.h)
  set(FUNCTION rubus::io::git_commit)
endif()
set(commit "$Format:%H$")
if(EXISTS "${SOURCE}/.git")
  execute_process(COMMAND git rev-parse HEAD WORKING_DIRECTORY "${SOURCE}"
                  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(NOT commit MATCHES "^[0-9a-f]+$")
  set(commit "")
endif()
string(SUBSTRING "${commit}" 0 7 commit)
file(CONFIGURE OUTPUT "${OUTPUT}" @ONLY CONTENT [[
#include "@HEADER@"
const char* @FUNCTION@() { return "@commit@"; }
]])
