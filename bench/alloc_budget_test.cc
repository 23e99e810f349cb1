// Goal: in the steady state a message costs no allocation, a subscription at most 200 bytes.
// Method: this program replaces operator new, drives a DurableShard as the shell does, lets it warm
// up and counts. A failure names the places that allocated. Memory is asked of the heap itself
// (mallinfo2), so that the allocator's own overhead counts too.
#include <execinfo.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <new>
#include <vector>

#include "bench/shard_driver.h"
#include "engine/client/client_session.h"
#include "engine/routing/subscription.h"
#include "tests/engine/mqtt/packets.h"
#include "tests/engine/shard_harness.h"

namespace {

constexpr int frames_max = 12;

// What operator new saw since counting began. One thread; no destructor, no constructor.
struct AllocationCount {
  bool is_counting;
  std::size_t calls;
  std::array<void*, frames_max> first_place;
  int first_place_size;
};
AllocationCount counted;

void* counted_allocation(std::size_t bytes, std::size_t alignment) {
  if (counted.is_counting) {
    if (counted.calls++ == 0) {
      counted.first_place_size = backtrace(counted.first_place.data(), frames_max);
    }
  }
  void* place =
      alignment <= alignof(std::max_align_t)
          ? std::malloc(bytes == 0 ? 1 : bytes)
          : std::aligned_alloc(alignment, (bytes + alignment - 1) / alignment * alignment);
  if (place == nullptr) {
    throw std::bad_alloc();
  }
  return place;
}

}  // namespace

void* operator new(std::size_t bytes) { return counted_allocation(bytes, 1); }
void* operator new[](std::size_t bytes) { return counted_allocation(bytes, 1); }
void* operator new(std::size_t bytes, std::align_val_t alignment) {
  return counted_allocation(bytes, static_cast<std::size_t>(alignment));
}
void* operator new[](std::size_t bytes, std::align_val_t alignment) {
  return counted_allocation(bytes, static_cast<std::size_t>(alignment));
}
void operator delete(void* place) noexcept { std::free(place); }
void operator delete[](void* place) noexcept { std::free(place); }
void operator delete(void* place, std::size_t) noexcept { std::free(place); }
void operator delete[](void* place, std::size_t) noexcept { std::free(place); }
void operator delete(void* place, std::align_val_t) noexcept { std::free(place); }
void operator delete[](void* place, std::align_val_t) noexcept { std::free(place); }
void operator delete(void* place, std::size_t, std::align_val_t) noexcept { std::free(place); }
void operator delete[](void* place, std::size_t, std::align_val_t) noexcept { std::free(place); }

namespace rubus::bench {
namespace {

constexpr std::size_t read_bytes = std::size_t{64} << 10U;
constexpr int warm_up_rounds = 200;
constexpr int counted_rounds = 200;

// Runs `round` (which returns the bytes delivered) until everything that grows has grown, then
// expects that no more round allocates and that each delivers `bytes_each`.
template <class Round>
void expect_no_allocation(std::uint64_t bytes_each, const Round& round) {
  for (int at = 0; at < warm_up_rounds; ++at) {
    round();
  }
  counted = {};
  std::uint64_t delivered = 0;
  for (int at = 0; at < counted_rounds; ++at) {
    counted.is_counting = true;
    delivered += round();
    counted.is_counting = false;
  }
  EXPECT_EQ(delivered, bytes_each * counted_rounds) << "the rounds did what they claim";
  EXPECT_EQ(counted.calls, 0U) << "allocations in " << counted_rounds << " rounds";
  if (counted.calls > 0) {
    std::fprintf(stderr, "the first of them (addr2line -Cfie turns +0x… into lines):\n");
    backtrace_symbols_fd(counted.first_place.data(), counted.first_place_size, STDERR_FILENO);
  }
}

// One publisher, one read of `payload`-sized messages in each round, to `subscribers`.
void expect_free_delivery(std::size_t payload, std::size_t subscribers,
                          std::string_view subscription, std::size_t deliveries_each,
                          std::size_t bytes_max = read_bytes) {
  ShardDriver driver;
  const ConnectionId publisher = driver.connect();
  for (std::size_t at = 0; at < subscribers; ++at) {
    driver.connect(subscription);
  }
  const Load load = publishes("test", payload, bytes_max);
  expect_no_allocation(load.messages * deliveries_each * delivery_size("test", payload), [&]() {
    driver.receive(publisher, load.bytes);
    return driver.step();
  });
}

TEST(AllocationBudget, a_publish_that_nobody_wants_allocates_nothing) {
  expect_free_delivery(128, 0, {}, 0);
}

TEST(AllocationBudget, a_message_to_one_subscriber_allocates_nothing) {
  expect_free_delivery(16, 1, "SUB test 1\r\n", 1);
  expect_free_delivery(128, 1, "SUB test 1\r\n", 1);
}

TEST(AllocationBudget, a_message_to_eight_subscribers_allocates_nothing) {
  expect_free_delivery(128, 8, "SUB test 1\r\n", 8);
}

TEST(AllocationBudget, a_message_to_one_hundred_subscribers_allocates_nothing) {
  // Why reads of 16 KiB: one of 64 KiB queues 6.4 MB for 100 connections, more than the pool keeps
  // (BlockPool::kept_bytes_max), so there one delivery in 260 takes a fresh block. A pool of 32 MiB
  // was measured and was not faster: by then the caches decide.
  expect_free_delivery(128, 100, "SUB test 1\r\n", 100, read_bytes / 4);
}

TEST(AllocationBudget, a_referenced_payload_allocates_nothing) {
  expect_free_delivery(1200, 1, "SUB test 1\r\n", 1);
  expect_free_delivery(4096, 8, "SUB test 1\r\n", 8);
}

TEST(AllocationBudget, a_message_to_a_queue_group_allocates_nothing) {
  expect_free_delivery(128, 4, "SUB test workers 1\r\n", 1);
}

TEST(AllocationBudget, publishes_to_changing_subjects_allocate_nothing) {
  ShardDriver driver;
  const ConnectionId publisher = driver.connect();
  driver.connect("SUB test.* 1\r\n");
  const Load load = publishes("test", 128, read_bytes, 10);
  expect_no_allocation(load.messages * delivery_size("test.0", 128), [&]() {
    driver.receive(publisher, load.bytes);
    return driver.step();
  });
}

TEST(AllocationBudget, a_message_that_is_cut_by_the_ends_of_reads_allocates_nothing) {
  ShardDriver driver;
  const ConnectionId publisher = driver.connect();
  driver.connect("SUB test 1\r\n");
  const Load load = publishes("test", 128, read_bytes);
  expect_no_allocation(load.messages * delivery_size("test", 128), [&]() {
    constexpr std::size_t cut = 4093;
    std::uint64_t delivered = 0;
    for (std::size_t at = 0; at < load.bytes.size(); at += cut) {
      driver.receive(publisher, std::string_view(load.bytes).substr(at, cut));
      delivered += driver.step();
    }
    return delivered;
  });
}

// The harness allocates in every step, so this compares steps with few and with many messages.
TEST(AllocationBudget, an_mqtt_message_at_qos_0_allocates_nothing) {
  namespace mqtt5 = test::mqtt5;
  test::ShardHarness server(mqtt5::with_mqtt(test::ShardHarness::default_options()));
  const int single = server.open_peer(ConnectionKind::mqtt, {});
  const int overlapping = server.open_peer(ConnectionKind::mqtt, {});
  server.send_only(single, mqtt5::connect("a") + mqtt5::subscribe("#"));
  server.send_only(overlapping,
                   mqtt5::connect("b") + mqtt5::subscribe("#") + mqtt5::subscribe("home/#"));
  server.advance(seconds(1));
  const auto allocations = [&](int pairs) {
    std::string bytes;
    for (int at = 0; at < pairs; ++at) {
      bytes += mqtt5::publish("home/kitchen/temperature", "21") +
               mqtt5::publish("home/living room/lamp", "on", 0, mqtt5::user_property("k", "v"));
    }
    for (int round = 0; round < 20; ++round) {
      server.take(single);
      server.take(overlapping);
      counted = {};
      counted.is_counting = true;
      server.send_only(single, bytes);
      counted.is_counting = false;
    }
    EXPECT_EQ(server.take(single), bytes);
    EXPECT_EQ(server.take(overlapping), bytes);
    return counted.calls;
  };
  const std::size_t for_few = allocations(1);
  EXPECT_EQ(allocations(100), for_few);
}

TEST(AllocationBudget, a_message_with_headers_allocates_nothing) {
  ShardDriver driver;
  const ConnectionId publisher = driver.connect();
  driver.connect("SUB test 1\r\n");
  const std::string_view block = "NATS/1.0\r\nkey: one\r\n\r\nhello\r\n";
  const std::string publish = "HPUB test 22 27\r\n" + std::string(block);
  const std::string delivery = "HMSG test 1 22 27\r\n" + std::string(block);
  expect_no_allocation(delivery.size(), [&]() {
    driver.receive(publisher, publish);
    return driver.step();
  });
}

// `inboxes` different reply subjects, used in turn.
void expect_free_request_reply(std::size_t inboxes) {
  ShardDriver driver;
  const ConnectionId requester = driver.connect("SUB _INBOX.2k6x0Pl5d1.* 1\r\n");
  const ConnectionId responder = driver.connect("SUB service 1\r\n");
  std::vector<std::string> requests;
  std::vector<std::string> replies;
  for (std::size_t at = 0; at < inboxes; ++at) {
    const std::string inbox = "_INBOX.2k6x0Pl5d1." + std::to_string(100'000 + at);
    requests.push_back("PUB service " + inbox + " 2\r\nhi\r\n");
    replies.push_back("PUB " + inbox + " 2\r\nok\r\n");
  }
  const std::size_t request_size = requests[0].size() + std::string_view("1 ").size();
  const std::size_t reply_size = replies[0].size() + std::string_view("1 ").size();
  std::size_t place = 0;
  // In a round so many requests that the warm-up has filled every cache.
  constexpr std::size_t requests_each = 100;
  expect_no_allocation(requests_each * (request_size + reply_size), [&]() {
    std::uint64_t delivered = 0;
    for (std::size_t at = 0; at < requests_each; ++at) {
      driver.receive(requester, requests[place]);
      delivered += driver.step();
      driver.receive(responder, replies[place]);
      delivered += driver.step();
      place = (place + 1) % inboxes;
    }
    return delivered;
  });
}

TEST(AllocationBudget, a_request_and_its_reply_allocate_nothing) { expect_free_request_reply(1); }

TEST(AllocationBudget, a_request_with_an_inbox_never_seen_before_allocates_nothing) {
  expect_free_request_reply(40'000);
}

// Bytes of the heap in use, with the allocator's own share.
std::size_t heap_bytes() {
  const struct mallinfo2 info = mallinfo2();
  return info.uordblks + info.hblkhd;
}

TEST(Footprint, each_of_100000_subscriptions_takes_at_most_200_bytes) {
  constexpr std::size_t count = 100'000;
  for (const std::size_t connections : {std::size_t{1}, std::size_t{100}}) {
    ShardDriver driver;
    std::vector<ConnectionId> subscribers;
    for (std::size_t at = 0; at < connections; ++at) {
      subscribers.push_back(driver.connect());
    }
    driver.step();
    const std::size_t before = heap_bytes();
    for (std::size_t at = 0; at < count; ++at) {
      const std::string number = std::to_string(100'000 + at);
      driver.receive(subscribers[at % connections], "SUB orders." + number + " " + number + "\r\n");
      driver.step();
    }
    const std::size_t each = (heap_bytes() - before) / count;
    std::printf("%zu bytes for each of %zu subscriptions on %zu connections\n", each, count,
                connections);
    EXPECT_LE(each, 200U);
    EXPECT_GE(each, sizeof(Subscription)) << "the heap was really asked";
  }
}

TEST(Footprint, an_idle_connection_takes_at_most_2_kib_of_heap) {
  constexpr std::size_t count = 1000;
  ShardDriver driver;
  driver.connect();
  const std::size_t before = heap_bytes();
  for (std::size_t at = 0; at < count; ++at) {
    driver.connect();
  }
  driver.step();
  const std::size_t each = (heap_bytes() - before) / count;
  std::printf("sizeof(ClientSession) %zu, sizeof(Subscription) %zu, idle connection %zu bytes\n",
              sizeof(ClientSession), sizeof(Subscription), each);
  EXPECT_LE(each, 2048U);
  EXPECT_GE(each, sizeof(ClientSession)) << "the heap was really asked";
}

}  // namespace
}  // namespace rubus::bench
