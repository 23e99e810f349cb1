// The Git commit of this program.
#pragma once

namespace rubus::sim {

// Abbreviated; empty outside a repository. Defined in a generated source.
const char* git_commit();

}  // namespace rubus::sim
