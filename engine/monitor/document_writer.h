// DocumentWriter: finishes a document piece by piece, so that no client waits for a long one.
//
// What happens between two pieces does not show in lists of subscriptions, which are in the
// document already. One that grows past its limit ends as an answer that says so.
#pragma once

#include <string>

#include "engine/monitor/document.h"

namespace rubus {

class DocumentWriter {
 public:
  DocumentWriter(Document document, JsonStyle style, std::size_t limit);

  // Writes some `bytes` more; true: the document is complete.
  bool write(std::size_t bytes);
  // Of the complete document, once.
  MonitorReply take() { return std::move(document_.reply); }
  std::size_t memory_bytes() const { return document_.reply.body.size() + text_.size() + held_; }

 private:
  Document document_;
  const JsonStyle style_;
  const std::size_t limit_;
  std::size_t held_ = 0;   // bytes in the rows, or in the text of write_more
  std::string text_;       // as far as it is written
  std::size_t place_ = 0;  // up to which the document's own text is in it
  std::size_t rows_ = 0;   // those of document_.rows before are in it
  std::size_t record_ = 0;
};

}  // namespace rubus
