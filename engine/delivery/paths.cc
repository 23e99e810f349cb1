// Delivery: the path of a message through imports, and the end of a cycle.
#include "engine/accounts/account.h"
#include "engine/delivery.h"
#include "engine/peer/peer_link.h"
#include "engine/text/quoted.h"

namespace rubus {

std::uint64_t Delivery::subject_space_of(const Account& account) const {
  const std::string& cluster =
      step_.cluster_name.empty() ? step_.options->identity.server_name : step_.cluster_name;
  return subject_space_id(cluster, account.name());
}

std::uint64_t Delivery::place_of(const Account& account, std::string_view subject) const {
  return place_id(subject_space_of(account), subject);
}

// Messages carry no path before their first import, so the leaf cluster is added only now.
const VisitedPlace* Delivery::leave(const Account& account, const MessageSource& source,
                                    std::string_view subject, Departure& departure) const {
  const VisitedPlace* path = source.path;
  if (source.origin != 0) {
    departure[0] = {path, place_id(source.peer->subject_space_of(source.origin, account), subject)};
    path = departure.data();
  }
  departure[1] = {path, place_of(account, subject)};
  return &departure[1];
}

bool Delivery::is_circling(const Account& account, const MessageSource& source,
                           std::string_view subject) {
  if (source.kind != ConnectionKind::leaf || length_of(source.path) < path_length_max) {
    return has_been_in(account, source, subject);
  }
  if (step_.now >= next_cycle_warning_) {
    next_cycle_warning_ = step_.now + seconds(10);
    step_.log(LogLevel::warning,
              "Dropped a message that has passed too many imports; check them for a cycle: "
              "account=" +
                  in_quotes(account.name()) + " subject=" + in_quotes(subject));
  }
  return true;
}

}  // namespace rubus
