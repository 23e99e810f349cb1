// FaultInjector: draws faults of every kind while a task runs. Faults may overlap.
//
// Only one node of a cluster, the victim, ever loses or corrupts stored data, so a stream with
// three replicas must keep every acknowledged message.
#pragma once

#include <cstdint>

#include "engine/base/random.h"
#include "sim/world/faults.h"

namespace rubus::sim {

class FaultInjector {
 public:
  FaultInjector(Stage& stage, Nodes& nodes, Faults& faults);

  // Injects a fault every few seconds until stop().
  void start();
  void stop() { is_running_ = false; }
  bool is_running() const { return is_running_; }
  // Injects one fault now, and does not wait for its end.
  void strike();
  void power_off_all();
  // In half of the calls, corrupts files that the victim has open, and returns that node. It cannot
  // always tell this from an interrupted write, so call this only when no other fault is active.
  Node* corrupt_open_files();

  // For a task whose streams have fewer than three replicas.
  void spare_stored_data() { may_lose_data_ = false; }
  bool may_lose_data() const { return may_lose_data_; }

 private:
  enum class Target : std::uint8_t {
    any_node,
    against_others,
    pair,
    host_name,
    victim,
    open_files
  };

  static Target target_of(FaultKind kind);
  bool is_applicable(Target target) const;
  Fault draw(FaultKind kind);
  std::int64_t below(std::uint64_t end) { return static_cast<std::int64_t>(random_.below(end)); }
  void play(const Fault& fault);
  void schedule();

  Stage& stage_;
  Nodes& nodes_;
  Faults& faults_;
  RandomStream random_;
  const std::uint32_t victim_;
  bool may_lose_data_;
  bool is_running_ = false;
  bool is_scheduled_ = false;
};

}  // namespace rubus::sim
