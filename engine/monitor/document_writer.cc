#include "engine/monitor/document_writer.h"

namespace rubus {

DocumentWriter::DocumentWriter(Document document, JsonStyle style, std::size_t limit)
    : document_(std::move(document)), style_(style), limit_(limit) {
  for (const SubscriptionRows& rows : document_.rows) {
    for (const SubscriptionRecord& record : rows.records) {
      held_ += record.bytes();
    }
  }
}

bool DocumentWriter::write(std::size_t bytes) {
  if (document_.write_more) {
    std::string& body = document_.reply.body;
    const bool is_complete = document_.write_more(bytes, body);
    held_ += bytes;
    if (!is_complete && held_ <= limit_) {
      return false;
    }
    if (!is_complete || body.size() > limit_) {
      document_ = refusal_reply(std::string(too_large_text));
    }
    return true;
  }
  if (document_.rows.empty()) {
    return true;
  }
  const std::string& frame = document_.reply.body;
  const std::size_t until = text_.size() + bytes;
  for (; rows_ < document_.rows.size(); ++rows_, record_ = 0) {
    SubscriptionRows& rows = document_.rows[rows_];
    text_.append(frame, place_, rows.place - place_);
    place_ = rows.place;
    JsonWriter json(text_, style_, rows.level, rows.is_first && record_ == 0);
    for (; record_ < rows.records.size(); ++record_) {
      if (text_.size() > limit_) {
        document_ = refusal_reply(std::string(too_large_text));
        return true;
      }
      if (text_.size() >= until) {
        return false;
      }
      write_subscription(json, rows, rows.records[record_]);
    }
    rows.records = {};
  }
  text_.append(frame, place_);
  document_.reply = document_reply(std::move(text_));
  return true;
}

}  // namespace rubus
