#include "engine/accounts/route.h"

#include "engine/accounts/service_responses.h"

namespace rubus {

// A Route serves one reply subject here, so the importer never changes.
const MatchResult& Route::follow_import(const Account& exporter) {
  if (wanted_.services.size() != 1 ||
      wanted_.services.front()->service->kind != ServiceKind::import_response) {
    return wanted_;
  }
  if (in_importer_ == nullptr) {
    in_importer_ = std::make_unique<Route>();
  }
  const auto [importer, reply] = exporter.known_responses()->requester_of(subject_);
  if (importer == nullptr) {
    *in_importer_ = Route();
    return in_importer_->wanted_;
  }
  const MatchResult& receivers = in_importer_->find(*importer, reply);
  // A mapping may still lead to a subscriber.
  return receivers.empty() && !importer->mappings.empty() ? wanted_ : receivers;
}

}  // namespace rubus
