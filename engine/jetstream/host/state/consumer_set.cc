#include "engine/jetstream/host/state/consumer_set.h"

#include <algorithm>
#include <utility>

namespace rubus {

ConsumerHost* ConsumerSet::find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second.get();
}

ConsumerHost* ConsumerSet::find(std::uint32_t number) const {
  const auto found = by_number_.find(number);
  return found == by_number_.end() ? nullptr : found->second;
}

std::vector<ConsumerHost*> ConsumerSet::in_memory() const {
  std::vector<ConsumerHost*> found;
  for (const auto& [name, consumer] : by_name_) {
    if (consumer->state().config().in_memory) {
      found.push_back(consumer.get());
    }
  }
  return found;
}

bool ConsumerSet::wants(std::string_view subject) const {
  return std::ranges::any_of(by_filter_.find(subject), [&](std::uint32_t number) {
    return find(number)->state().filter().matches(subject);
  });
}

bool ConsumerSet::needs(std::uint64_t sequence, const StreamSubject& subject) const {
  return std::ranges::any_of(by_filter_.find(subject.name()), [&](std::uint32_t number) {
    return !find(number)->state().is_done_with(sequence, subject.number);
  });
}

bool ConsumerSet::has_acknowledged(std::uint64_t sequence, const StreamSubject& subject) const {
  return std::ranges::any_of(by_filter_.find(subject.name()), [&](std::uint32_t number) {
    return find(number)->state().has_acknowledged(sequence, subject.number);
  });
}

ConsumerSet::Sequences ConsumerSet::take_unneeded_range(const MessageTable& messages) {
  std::vector<std::string> patterns = std::exchange(suspected_patterns_, {});
  if (std::exchange(suspects_all_, false)) {
    patterns = {">"};
  }
  Sequences range{messages.end(), 0};
  const auto add = [&](const StreamSubject& subject) {
    // A consumer needs every match from its next sequence on.
    std::uint64_t end = subject.last + 1;
    for (const std::uint32_t number : by_filter_.find(subject.name())) {
      if (const Consumer& consumer = find(number)->state(); consumer.wants(subject.number)) {
        end = std::min(end, consumer.next_sequence());
      }
      if (end <= subject.not_before) {
        return true;
      }
    }
    range = {std::min(range.first, subject.not_before), std::max(range.end, end)};
    return true;
  };
  for (const std::string& pattern : patterns) {
    messages.subjects().for_each_matching(pattern, add);
  }
  return range;
}

// A consumer that tracks messages outside its filter has to learn of every removal.
void ConsumerSet::index(const Consumer& consumer) {
  const std::vector<std::string> unfiltered;
  by_filter_.add(consumer.number(),
                 consumer.tracks_unmatched() ? unfiltered : consumer.filter().patterns());
  mark_active(consumer.number());
  watch_count(consumer);
}

void ConsumerSet::watch_count(const Consumer& consumer) {
  if (consumer.is_counting()) {
    counting_.insert(consumer.number());
  }
}

void ConsumerSet::continue_counting() {
  erase_if(counting_, [this](std::uint32_t number) {
    mark_active(number);
    return find(number)->state().continue_counting();
  });
}

void ConsumerSet::unindex(const Consumer& consumer) {
  by_filter_.remove(consumer.number(), {});
  by_filter_.remove(consumer.number(), consumer.filter().patterns());
  agenda_.remove(consumer.number());
  counting_.erase(consumer.number());
}

void ConsumerSet::add(std::unique_ptr<Consumer> state) {
  const std::uint32_t number = state->number();
  std::string name = state->name();
  counts_.listed += state->config().is_direct ? 0U : 1U;
  counts_.limited += state->config().feeds_stream() ? 0U : 1U;
  index(*state);
  suspects_all_ = suspects_all_ || empty();  // on_stored() is not called without consumers
  auto consumer = std::make_unique<ConsumerHost>(context_, host_, agenda_, std::move(state));
  last_number_ = std::max(last_number_, number);
  by_number_[number] = consumer.get();
  by_name_.emplace(std::move(name), std::move(consumer));
}

void ConsumerSet::configure(ConsumerHost& consumer, const ConsumerConfig& config,
                            const Stream& stream) {
  const ConsumerConfig& current = consumer.state().config();
  suspects_all_ = suspects_all_ || config.filter_subject != current.filter_subject ||
                  config.filter_subjects != current.filter_subjects;
  unindex(consumer.state());
  consumer.state().configure(config, stream);
  index(consumer.state());
  consumer.on_configured();
}

void ConsumerSet::remove(const ConsumerHost& consumer) {
  counts_.listed -= consumer.state().config().is_direct ? 0U : 1U;
  counts_.limited -= consumer.state().config().feeds_stream() ? 0U : 1U;
  if (!suspects_all_ && consumer.state().needs_messages()) {
    suspects_all_ = consumer.state().filter().matches_all() || !suspected_patterns_.empty();
    suspected_patterns_ = consumer.state().filter().patterns();
  }
  unindex(consumer.state());
  by_number_.erase(consumer.state().number());
  by_name_.erase(std::string(consumer.state().name()));
}

void ConsumerSet::on_stored(std::uint64_t sequence, const StreamSubject& subject) {
  bool is_needed = false;
  for (const std::uint32_t number : by_filter_.find(subject.name())) {
    is_needed = find(number)->state().on_stored(sequence, subject) || is_needed;
    mark_active(number);
  }
  suspects_all_ = suspects_all_ || !is_needed;
}

void ConsumerSet::on_removed(const Stream::Removed& removed, std::string_view subject) {
  for (const std::uint32_t number : by_filter_.find(subject)) {
    ConsumerHost* const consumer = find(number);
    mark_active(number);
    consumer->state().on_removed(removed);
    if (is_replaying_) {
      consumer->state().given_up().clear();
    }
  }
}

void ConsumerSet::on_emptied(std::uint64_t next_sequence) {
  for (const auto& [name, consumer] : by_name_) {
    consumer->state().on_emptied(next_sequence);
    mark_active(consumer->state().number());
    if (is_replaying_) {
      consumer->state().given_up().clear();
    }
  }
}

void ConsumerSet::begin_serving() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->begin_serving();
    mark_active(consumer->state().number());
  }
}

void ConsumerSet::end_serving() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->end_serving();
  }
}

void ConsumerSet::notify_deleted() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->end();
  }
}

void ConsumerSet::shut_down() {
  for (const auto& [name, consumer] : by_name_) {
    consumer->shut_down();
  }
}

void ConsumerSet::pump() {
  agenda_.visit_active([this](std::uint32_t number) {
    ConsumerHost* const consumer = find(number);
    consumer->pump();
    return consumer->is_idle();
  });
}

std::vector<ConsumerHost*> ConsumerSet::on_timer() {
  std::vector<ConsumerHost*> inactive;
  agenda_.activate_due(context_.step.now);
  agenda_.visit_active([&](std::uint32_t number) {
    ConsumerHost* const consumer = find(number);
    consumer->on_timer();
    if (consumer->is_abandoned()) {
      inactive.push_back(consumer);
    }
    return consumer->is_idle();
  });
  return inactive;
}

}  // namespace rubus
