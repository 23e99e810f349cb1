// authorization.auth_callout {}.
#pragma once

#include "engine/seam/options.h"
#include "io/config/directives/config_field.h"

namespace rubus::io {

CalloutOptions read_callout(const Field& field);
// Once the whole configuration has been read.
void check_callout_names(const Options& options, ConfigReport& report);

}  // namespace rubus::io
