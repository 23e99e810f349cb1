#include "io/apply/declarations.h"

#include <algorithm>

#include "engine/routing/pattern_set.h"
#include "engine/routing/subject.h"
#include "io/apply/field_values.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

Declaration declaration_of(ConfigFields fields, const boost::json::object& values) {
  Declaration entry;
  entry.fields = fields;
  entry.allows_data_loss = truth_of(values, "allow_data_loss");
  for (const ConfigField& field : fields) {
    if (!field.is(ConfigField::local) && values.contains(field.name)) {
      entry.config[field.api_name()] = values.at(field.name);
    }
  }
  return entry;
}

// The stream that the official clients create for a bucket or an object store.
Declaration bucket_declaration(const ConfigField& section, const boost::json::object& values) {
  const bool has_keys = section.name == "buckets";
  const std::string bucket(string_of(values, "bucket"));
  Declaration entry = declaration_of(section.members, values);
  entry.name = (has_keys ? "KV_" : "OBJ_") + bucket;
  entry.label = (has_keys ? "bucket " : "object store ") + bucket;
  entry.config["name"] = entry.name;
  entry.defaults = {{"discard", "new"}, {"allow_rollup_hdrs", true}, {"allow_direct", true}};
  boost::json::array& subjects = entry.defaults["subjects"].emplace_array();
  if (has_keys) {
    subjects.emplace_back("$KV." + bucket + ".>");
    entry.defaults["deny_delete"] = true;
    entry.defaults["max_msgs_per_subject"] = 1;
  } else {
    subjects.emplace_back("$O." + bucket + ".C.>");
    subjects.emplace_back("$O." + bucket + ".M.>");
  }
  if (number_of(values, "limit_marker_ttl") > 0) {
    entry.config["allow_msg_ttl"] = true;
  }
  return entry;
}

bool is_declarable_name(std::string_view name) {
  return is_valid_literal(name) && name.size() <= 255 &&
         name.find_first_of(".*>/\\ \t\r\n") == std::string_view::npos;
}

bool is_bucket_name(std::string_view name) {
  return !name.empty() && name.find_first_not_of(
                              "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") ==
                              std::string_view::npos;
}

void demand(bool holds, const YamlNode& node, const std::string& why) {
  if (!holds) {
    throw DeclarationError(node.line, why);
  }
}

class DeclarationReader {
 public:
  std::vector<Declaration> read(std::string_view text) {
    documents_ = read_yaml(text);
    // A failed command before a pipe must not look like success.
    if (std::ranges::all_of(
            documents_, [](const YamlNode& each) { return each.kind == YamlNode::Kind::null; })) {
      throw DeclarationError(1, "the file is empty; to declare nothing, write streams: []");
    }
    for (YamlNode& document : documents_) {
      if (document.kind != YamlNode::Kind::null) {
        std::erase_if(document.children,
                      [](const YamlNode& each) { return each.key.starts_with("x-"); });
        read_document(document);
      }
    }
    return std::move(streams_);
  }

 private:
  // The state around a configuration varies with the CLI's release, and has no effect.
  static void check_beside_config(ConfigFields fields, const YamlNode& document) {
    constexpr std::string_view state_keys[] = {"name", "mirror", "sources", "priority_groups"};
    for (const YamlNode& child : document.children) {
      demand(find_field(file_fields(), child.key) == nullptr, child,
             child.key + " belongs in another document");
      demand(
          find_field(fields, child.key) == nullptr || std::ranges::count(state_keys, child.key) > 0,
          child, child.key + " belongs in config");
    }
  }

  void read_document(const YamlNode& document) {
    // The nats CLI prints a configuration alone, or within the state of a stream or consumer.
    const YamlNode* const config = document.find("config");
    const YamlNode* const stream = document.find("stream_name");
    if (config != nullptr && stream != nullptr) {
      check_beside_config(consumer_fields(), document);
      add_consumer(stream_named(stream->text, *stream), *config);
    } else if (config != nullptr && document.find("state") != nullptr) {
      check_beside_config(stream_fields(), document);
      add_stream(*config);
    } else if (document.find("ack_policy") != nullptr) {
      demand(false, document, "a consumer belongs in the consumers of its stream");
    } else if (document.find("name") != nullptr) {
      add_stream(document);
    } else {
      read_fields(file_fields(), document);
      for (const YamlNode& section : document.children) {
        for (const YamlNode& entry : section.children) {
          if (section.key == "streams") {
            add_stream(entry);
          } else {
            add_bucket(*find_field(file_fields(), section.key), entry);
          }
        }
      }
    }
  }

  Declaration& stream_named(const std::string& name, const YamlNode& node) {
    demand(is_declarable_name(name), node, "invalid stream name " + name);
    if (const auto [found, is_new] = positions_.emplace(name, streams_.size()); !is_new) {
      return streams_[found->second];
    }
    Declaration& added = streams_.emplace_back();
    added.name = name;
    added.label = "stream " + name;
    return added;
  }

  Declaration& add(Declaration entry, const YamlNode& node) {
    Declaration& place = stream_named(entry.name, node);
    demand(place.config.empty(), node, entry.label + " is declared twice");
    const std::uint64_t age = number_of(entry.config, "max_age");
    demand(age == 0 || number_of(entry.config, "duplicate_window") <= age, node,
           "duplicate_window must not exceed max_age");
    demand(number_of(entry.config, "num_replicas") <= 5, node, "num_replicas must be at most 5");
    entry.consumers = std::move(place.consumers);
    place = std::move(entry);
    return place;
  }

  void add_stream(const YamlNode& node) {
    Declaration entry = declaration_of(stream_fields(), read_fields(stream_fields(), node));
    entry.name = string_of(entry.config, "name");
    entry.label = "stream " + entry.name;
    Declaration& stream = add(std::move(entry), node);
    if (const YamlNode* const subjects = node.find("subjects")) {
      for (const YamlNode& subject : subjects->children) {
        demand(is_valid_subject(subject.text), subject, "invalid subject " + subject.text);
        demand(subjects_.takes_too_long() || !subjects_.overlaps(subject.text), subject,
               "subject " + subject.text + " overlaps with an earlier one");
        subjects_.add(subject.text);
      }
    }
    if (const YamlNode* const consumers = node.find("consumers")) {
      for (const YamlNode& consumer : consumers->children) {
        add_consumer(stream, consumer);
      }
    }
  }

  void add_bucket(const ConfigField& section, const YamlNode& node) {
    const boost::json::object values = read_fields(section.members, node);
    demand(is_bucket_name(string_of(values, "bucket")), node,
           "a bucket name has only letters, digits, - and _");
    const std::uint64_t history = number_of(values, "history");
    demand(!values.contains("history") || (history >= 1 && history <= 64), node,
           "history must be from 1 to 64");
    add(bucket_declaration(section, values), node);
  }

  static void add_consumer(Declaration& stream, const YamlNode& node) {
    Declaration entry = declaration_of(consumer_fields(), read_fields(consumer_fields(), node));
    boost::json::object& config = entry.config;
    entry.name = string_of(config, config.contains("durable_name") ? "durable_name" : "name");
    entry.label = "consumer " + stream.name + "/" + entry.name;
    demand(is_declarable_name(entry.name), node, "a consumer needs a valid durable_name");
    demand(!config.contains("name") || string_of(config, "name") == entry.name, node,
           "name and durable_name differ");
    demand(std::ranges::count(stream.consumers, entry.name, &Declaration::name) == 0, node,
           entry.label + " is declared twice");
    config.erase("name");
    config["durable_name"] = entry.name;
    entry.defaults["ack_policy"] = "explicit";
    if (const auto* const backoff = config.if_contains("backoff");
        backoff != nullptr && !backoff->as_array().empty()) {
      demand(!config.contains("ack_wait") || config.at("ack_wait") == backoff->as_array().front(),
             node, "ack_wait must equal the first backoff, which replaces it");
    }
    // Either form of the filter replaces the other.
    if (config.contains("filter_subject") || config.contains("filter_subjects")) {
      config.emplace("filter_subject", "");
      config.emplace("filter_subjects", boost::json::array());
    }
    stream.consumers.push_back(std::move(entry));
  }

  std::vector<YamlNode> documents_;
  PatternSet subjects_;  // views into documents_
  std::vector<Declaration> streams_;
  std::map<std::string, std::size_t> positions_;  // in streams_
};

std::string entry_text(ConfigFields fields, boost::json::object values, const std::string& indent) {
  // In a file, an empty value would remove its key.
  boost::json::object metadata;
  for (const auto& each : object_of(values, "metadata")) {
    if (each.value() != "" || find_field(consumer_settings(), each.key()) != nullptr) {
      metadata[each.key()] = each.value();
    }
  }
  values["metadata"] = std::move(metadata);
  std::string text;
  for (const ConfigField& field : fields) {
    const boost::json::value value = canonical_value(field, values.if_contains(field.name));
    const bool is_needed = field.name == "ack_policy";  // apply's default is not the API's
    if (!value.is_null() || is_needed) {
      text += indent + (text.empty() ? "- " : "  ") + std::string(field.name) + ": " +
              value_text(field, value) + "\n";
    }
  }
  return text;
}

// Empty unless an entry of this section would create the same stream.
std::string bucket_text(const ConfigField& section, const std::string& name,
                        const ExistingStream& stream) {
  boost::json::object values;
  values["bucket"] = name.substr(name.find('_') + 1);
  for (const ConfigField& field : section.members) {
    if (const auto* const value = stream.config.if_contains(field.api_name())) {
      values[field.name] = *value;
    }
  }
  const Declaration entry = bucket_declaration(section, values);
  const std::uint64_t history = number_of(values, "history");
  const std::uint64_t age = number_of(values, "ttl");
  const std::uint64_t window = 120'000'000'000;
  const bool is_same = std::ranges::all_of(stream_fields(), [&](const ConfigField& field) {
    if (field.name == "duplicate_window") {
      return number_of(stream.config, field.name) == (age == 0 ? window : std::min(age, window));
    }
    const auto& source = entry.config.contains(field.name) ? entry.config : entry.defaults;
    return canonical_value(field, source.if_contains(field.name)) ==
           canonical_value(field, stream.config.if_contains(field.name));
  });
  const bool is_valid = is_bucket_name(string_of(values, "bucket")) &&
                        (section.name != "buckets" || (history >= 1 && history <= 64));
  return is_same && is_valid && stream.consumers.empty() ? entry_text(section.members, values, "  ")
                                                         : "";
}

}  // namespace

std::vector<Declaration> read_declarations(std::string_view text) {
  return DeclarationReader().read(text);
}

std::string write_declarations(const ExistingStreams& streams) {
  std::map<std::string_view, std::string> sections;
  for (const auto& [name, stream] : streams) {
    bool is_bucket = false;
    for (const ConfigField& section : file_fields().subspan(1)) {
      const std::string text = bucket_text(section, name, stream);
      sections[section.name] += text;
      is_bucket = is_bucket || !text.empty();
    }
    if (is_bucket) {
      continue;
    }
    std::string& text = sections["streams"];
    boost::json::object fields = stream.config;
    if (object_of(fields, "metadata").contains(unfinished_key)) {
      fields.at("metadata").as_object().erase(unfinished_key);
      fields["retention"] = "interest";
    }
    if (const boost::json::object& mirror = object_of(stream.config, "mirror");
        mirror.empty() || (!mirror.contains("external") &&
                           streams.contains(std::string(string_of(mirror, "name"))))) {
      fields.erase("mirror_direct");  // it follows the origin, or is left from a removed mirror
    }
    text += entry_text(stream_fields(), fields, "  ");
    text += stream.consumers.empty() ? "" : "    consumers:\n";
    for (const auto& consumer : stream.consumers) {
      boost::json::object config = consumer.second;
      config.erase("name");
      config.erase("pause_until");
      text += entry_text(consumer_fields(), config, "      ");
    }
  }
  std::string file;
  for (const ConfigField& section : file_fields()) {
    const std::string& text = sections[section.name];
    file += std::string(section.name) + (text.empty() ? ": []\n" : ":\n" + text);
  }
  return file;
}

}  // namespace rubus::io
