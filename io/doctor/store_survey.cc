#include "io/doctor/store_survey.h"

#include <utility>

#include "engine/text/json_writer.h"
#include "io/config/language/config_text.h"
#include "io/disk/stored_logs.h"
#include "storage/journal/trouble.h"

namespace rubus::io {

namespace {

void note(StoreSurvey& survey, const StoreEvent& event) {
  if (const auto* const failed = std::get_if<StoreFailed>(&event)) {
    survey.damage = failed->text;
  } else if (const auto* const found = std::get_if<LogFound>(&event)) {
    survey.logs.push_back({found->log.value, 0, found->checkpoint, 0, 0, 0});
  } else if (const auto* const entries = std::get_if<EntriesFound>(&event)) {
    for (LogSurvey& each : survey.logs) {
      each.entries += each.log == entries->log.value ? entries->entries.size() : 0;
    }
  }
}

void append_line(std::string& text, const LogSurvey& log) {
  text += "  log " + std::to_string(log.log) + ": entries up to " + std::to_string(log.last_index);
  if (log.checkpoint > 0) {
    text += ", " + std::to_string(log.entries) + " of them after the checkpoint";
  }
  if (log.last_sequence > 0) {
    text += "; messages up to " + std::to_string(log.last_sequence);
    text += log.dropped > 0 ? ", " + std::to_string(log.dropped) + " of them dropped" : "";
  }
  text += "\n";
}

}  // namespace

StoreSurvey survey_store(const std::string& folder) {
  StoreSurvey survey;
  survey.folder = folder;
  StoreSettings settings;
  settings.eager_index_bytes = 0;
  settings.verifies_deferred_parts = true;
  StoredLogs logs(folder, settings);
  logs.open([&survey](const StoreEvent& event) { note(survey, event); });
  for (const DiskListing::File& each : logs.listing().files) {
    survey.files.emplace_back(name_of(each.file), each.size);
  }
  survey.strange = logs.listing().strange;
  survey.torn_bytes = logs.torn_bytes();
  if (survey.damage.empty()) {
    survey.damage = logs.damage();
    for (const LostLog& each : logs.take_lost()) {
      survey.damage += (survey.damage.empty() ? "log " : "; log ") +
                       std::to_string(each.log.value) + " is lost: " + each.why;
    }
  }
  if (survey.damage.empty() && !logs.is_open()) {
    survey.damage = "the store cannot be read to its end";
  }
  for (LogSurvey& each : survey.logs) {
    const Log& log = *logs.find(each.log);
    each.last_index = log.last_index;
    each.last_sequence = log.last_sequence;
    each.dropped = log.dropped.count();
    if (survey.damage.empty()) {
      survey.damage = logs.find_corrupt_message(LogId{each.log});
    }
  }
  return survey;
}

std::string survey_text(const std::vector<StoreSurvey>& surveys) {
  std::string text;
  for (const StoreSurvey& survey : surveys) {
    text += survey.folder + "\n";
    for (const auto& [name, size] : survey.files) {
      text += "  " + name + ": " + size_text(static_cast<std::int64_t>(size)) + "\n";
    }
    for (const std::string& name : survey.strange) {
      text += "  " + name + ": not written by Rubus, ignored\n";
    }
    for (const LogSurvey& log : survey.logs) {
      append_line(text, log);
    }
    if (survey.torn_bytes > 0) {
      text += "  torn write after a crash (never acknowledged): the next start discards " +
              std::to_string(survey.torn_bytes) + " bytes\n";
    }
    text += survey.damage.empty() ? "  intact: all checksums match\n"
                                  : "  DAMAGED: " + survey.damage + "\n";
  }
  return text;
}

std::string survey_json(const std::vector<StoreSurvey>& surveys) {
  std::string text;
  JsonWriter json(text);
  json.begin_array({});
  for (const StoreSurvey& survey : surveys) {
    json.begin_object({});
    json.text("folder", survey.folder);
    json.truth("whole", survey.damage.empty());
    json.text_if_set("damage", survey.damage);
    json.number_if_set("torn_bytes", survey.torn_bytes);
    json.begin_object("files");
    for (const auto& [name, size] : survey.files) {
      json.number(name, size);
    }
    json.end_object();
    json.texts("strange", survey.strange);
    json.begin_array("logs");
    for (const LogSurvey& log : survey.logs) {
      json.begin_object({});
      json.number("log", log.log);
      json.number("last_index", log.last_index);
      json.number("checkpoint", log.checkpoint);
      json.number("entries", log.entries);
      json.number("last_sequence", log.last_sequence);
      json.number("dropped", log.dropped);
      json.end_object();
    }
    json.end_array();
    json.end_object();
  }
  json.end_array();
  return text + "\n";
}

}  // namespace rubus::io
