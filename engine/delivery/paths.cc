// Delivery: the path of a message through imports, and the end of a cycle.
#include <algorithm>

#include "engine/accounts/account.h"
#include "engine/delivery.h"
#include "engine/peer/peer_link.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

// The subject that a message had in the leaf cluster that sent it. Empty if that is unknown,
// because the server or shard with the leaf connection may have mapped it.
std::string_view subject_at_origin(const Account& account, const MessageSource& source,
                                   std::string_view subject) {
  if (source.kind == ConnectionKind::leaf) {
    return source.mapped_from == nullptr ? subject : *source.mapped_from;
  }
  const auto may_yield = [subject](const SubjectMapping& each) { return each.may_yield(subject); };
  return std::ranges::any_of(account.mappings.all(), may_yield) ? std::string_view() : subject;
}

}  // namespace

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
  const std::string_view sent =
      source.origin == 0 ? std::string_view() : subject_at_origin(account, source, subject);
  if (!sent.empty()) {
    departure[0] = {path, place_id(source.peer->subject_space_of(source.origin, account), sent)};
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
