// A run of ack subjects, one on each line.
// - AckSubjectReader finds in each what read_ack_subject() finds in it alone.
// - As the detail of a NAK, a line gives the same delay with and without spaces around it.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "engine/consumer/ack.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

void run_target(std::string_view input) {
  const auto fields = [](const AckSubject& ack) {
    return std::tie(ack.stream, ack.consumer, ack.sequence, ack.consumer_sequence, ack.deliveries,
                    ack.time, ack.pending, ack.scope);
  };
  AckSubjectReader reader;
  while (!input.empty()) {
    const std::string subject(input.substr(0, input.find('\n')));  // a read past it is noticed
    input.remove_prefix(std::min(input.size(), subject.size() + 1));
    const AckSubject* const in_run = reader.read(subject);
    const std::optional<AckSubject> alone = read_ack_subject(subject);
    law(in_run == nullptr ? !alone.has_value()
                          : alone.has_value() && fields(*in_run) == fields(*alone),
        "a subject is read in a run as it is alone", subject);
    law(read_ack("-NAK" + subject).delay == read_ack("-NAK " + subject + "\n").delay,
        "spaces do not change a delay", subject);
  }
}

}  // namespace rubus::fuzz
