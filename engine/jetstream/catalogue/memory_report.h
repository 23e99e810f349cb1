// The frame in which a server tells its peers its memory load (feature::memory_reports).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/jetstream/context/growth_gate.h"

namespace rubus {

std::string memory_report_frame(const MemoryLoad& load, const ReplicaSizes& replicas);
std::optional<MemoryReport> read_memory_report(std::string_view frame);

}  // namespace rubus
