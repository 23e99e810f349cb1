#include "engine/trace/trace_headers.h"

#include <algorithm>

#include "engine/routing/subject.h"
#include "engine/text/json_members.h"
#include "engine/wire/header_edit.h"
#include "engine/wire/header_read.h"

namespace rubus {

namespace {

// True for four fields of which the last is an odd hexadecimal number of `digits_min` to 2 digits.
bool has_sampled_flag(std::string_view context, char separator, std::size_t digits_min) {
  const std::string_view flags = context.substr(context.rfind(separator) + 1);
  return std::ranges::count(context, separator) == 3 && flags.size() >= digits_min &&
         flags.size() <= 2 &&
         flags.find_first_not_of("0123456789abcdefABCDEF") == std::string_view::npos &&
         std::string_view("13579bdfBDF").find(flags.back()) != std::string_view::npos;
}

// "0" or "trace-span-0[-parent]".
bool is_b3_denial(std::string_view value) {
  const std::size_t second = value.find('-', value.find('-') + 1);
  if (second == std::string_view::npos) {
    return value == "0";
  }
  value.remove_prefix(second + 1);
  return value.substr(0, value.find('-')) == "0";
}

std::string canonical_header_name(std::string name) {
  bool starts_word = true;
  for (char& letter : name) {
    if (starts_word ? letter >= 'a' && letter <= 'z' : letter >= 'A' && letter <= 'Z') {
      letter = static_cast<char>(letter ^ 0x20);
    }
    starts_word = letter == '-';
  }
  return name;
}

}  // namespace

TraceHeaders read_trace_headers(std::string_view block) {
  constexpr std::size_t destination_size_max = 4096;  // must fit a peer's control line
  constexpr std::size_t hop_size_max = 256;
  TraceHeaders found;
  for_each_header(block, [&found](std::string_view name, std::string_view value) {
    if (value.empty()) {
      return true;
    }
    if (name == trace_destination_header && found.destination.empty()) {
      found.destination = value;
    } else if (name == trace_hop_header && value.size() <= hop_size_max) {
      found.hop = value;
    } else if (name == "Nats-Trace-Only") {
      found.is_trace_only |=
          value == "1" || equals_ignoring_case(value, "true") || equals_ignoring_case(value, "on");
    } else if (name == "Nats-Trace-Origin-Account") {
      found.is_disabled = true;  // older nats-servers publish the event in the account it names
    } else if (name == "Nats-Stream") {
      found.is_direct_get_response = true;
    } else if (equals_ignoring_case(name, "traceparent")) {
      found.has_sampled_parent |= has_sampled_flag(value, '-', 2);
    }
    return true;
  });
  if (!found.destination.empty() &&
      (found.destination.size() > destination_size_max || !is_valid_literal(found.destination))) {
    found.destination = {};
    found.is_disabled = true;
  }
  return found;
}

void disable_trace(BlockPool& pool, RewrittenPublish& message) {
  message.set_headers(pool,
                      set_header(message.headers(), trace_destination_header, "trace disabled"));
}

HeaderMap read_header_map(std::string_view block, std::string_view prefix) {
  HeaderMap headers;
  std::size_t count_left = 256;
  std::size_t bytes_left = std::size_t{16} << 10U;
  for_each_header(block, [&](std::string_view name, std::string_view value) {
    const std::size_t size = name.size() + value.size();
    if (!name.empty() && !value.empty() && name.starts_with(prefix) && size <= bytes_left) {
      headers[std::string(name)].emplace_back(value);
      bytes_left -= size;
      --count_left;
    }
    return count_left > 0;
  });
  return headers;
}

void write_header_map(JsonWriter& json, const HeaderMap& headers) {
  if (headers.empty()) {
    return;
  }
  json.begin_object("header");
  for (const auto& [name, values] : headers) {
    json.texts(name, values);
  }
  json.end_object();
}

HeaderMap sampled_trace_context(std::string_view block) {
  HeaderMap all;
  for (auto& [name, values] : read_header_map(block, {})) {
    all.try_emplace(canonical_header_name(name), std::move(values));
  }
  const auto first = [&all](std::string_view name) {
    const auto found = all.find(name);
    return found == all.end() ? std::string_view() : std::string_view(found->second.front());
  };
  // A name that ends with '-' is a prefix.
  const auto select = [&all](bool is_sampled, std::initializer_list<std::string_view> names) {
    HeaderMap context;
    for (const auto& header : all) {
      const auto matches = [&header](std::string_view name) {
        return name.ends_with('-') ? header.first.starts_with(name) : header.first == name;
      };
      if (is_sampled && std::ranges::any_of(names, matches)) {
        context.insert(header);
      }
    }
    return context;
  };
  if (const std::string_view jaeger = first("Uber-Trace-Id"); !jaeger.empty()) {
    return select(has_sampled_flag(jaeger, ':', 1), {"Uber-Trace-Id", "Uberctx-"});
  }
  if (const std::string_view decision = first("X-B3-Sampled");
      decision == "0" || decision == "1" || !first("X-B3-Traceid").empty()) {
    return select(decision != "0",
                  {"X-B3-Sampled", "X-B3-Traceid", "X-B3-Spanid", "X-B3-Parentspanid"});
  }
  if (const std::string_view zipkin = first("B3"); !zipkin.empty()) {
    return select(!is_b3_denial(zipkin), {"B3"});
  }
  return select(has_sampled_flag(first("Traceparent"), '-', 2), {"Traceparent", "Tracestate"});
}

}  // namespace rubus
