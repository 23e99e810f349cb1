#include "io/client/server_words.h"

#include <algorithm>
#include <array>
#include <optional>

#include "engine/base/text_number.h"

namespace rubus::io {

namespace {

constexpr std::string_view line_end = "\r\n";

ServerWord fault(std::string_view why) {
  ServerWord word;
  word.kind = ServerWordKind::fault;
  word.text = why;
  return word;
}

struct Arguments {
  std::array<std::string_view, 5> words;
  std::size_t count = 0;
};

// More than there is room for: the count is past the end.
Arguments split(std::string_view text) {
  Arguments arguments;
  while (arguments.count <= arguments.words.size()) {
    const std::size_t begin = text.find_first_not_of(" \t");
    if (begin == std::string_view::npos) {
      break;
    }
    text.remove_prefix(begin);
    const std::string_view word = text.substr(0, text.find_first_of(" \t"));
    text.remove_prefix(word.size());
    if (arguments.count < arguments.words.size()) {
      arguments.words[arguments.count] = word;
    }
    ++arguments.count;
  }
  return arguments;
}

// "MSG subject sid [reply] size", "HMSG subject sid [reply] header-size size"; `begin` is where the
// line of arguments ends and the message begins.
ServerWord read_message(std::string_view bytes, std::string_view line, std::size_t begin,
                        bool has_headers) {
  const Arguments found = split(line);
  const std::size_t least = has_headers ? 4 : 3;
  if (found.count != least && found.count != least + 1) {
    return fault("a message with a wrong number of arguments");
  }
  const auto size = parse_size(found.words[found.count - 1]);
  const auto header_size = has_headers ? parse_size(found.words[found.count - 2]) : 0;
  const auto subscription = parse_unsigned(found.words[1]);
  if (!size || !header_size || !subscription || *header_size > *size) {
    return fault("a message with invalid arguments");
  }
  if (*size > server_message_bytes_max) {
    return fault("a message of more than 64 MiB");
  }
  ServerWord word;
  word.size = begin + *size + line_end.size();
  if (bytes.size() < word.size) {
    return word;
  }
  if (bytes.substr(begin + *size, line_end.size()) != line_end) {
    return fault("a message whose payload does not match its size");
  }
  word.kind = ServerWordKind::message;
  word.subject = found.words[0];
  word.subscription = *subscription;
  word.reply = found.count > least ? found.words[2] : std::string_view();
  word.headers = bytes.substr(begin, *header_size);
  word.body = bytes.substr(begin + *header_size, *size - *header_size);
  return word;
}

// "'Authorization Violation'" without its quotes.
std::string_view unquoted(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return text.size() >= 2 && text.front() == '\'' && text.back() == '\''
             ? text.substr(1, text.size() - 2)
             : text;
}

}  // namespace

ServerWord read_server_word(std::string_view bytes) {
  const std::size_t end = bytes.substr(0, server_line_bytes_max).find(line_end);
  if (end == std::string_view::npos) {
    ServerWord partial;
    partial.size = bytes.size() + 1;
    return bytes.size() < server_line_bytes_max ? partial
                                                : fault("a control line that is too long");
  }
  const std::string_view line = bytes.substr(0, end);
  const std::string_view verb = line.substr(0, line.find_first_of(" \t"));
  const std::string_view rest = line.substr(verb.size());
  ServerWord word;
  word.size = end + line_end.size();
  if (verb == "MSG" || verb == "HMSG") {
    return read_message(bytes, rest, word.size, verb == "HMSG");
  }
  if (verb == "PING") {
    word.kind = ServerWordKind::ping;
  } else if (verb == "PONG") {
    word.kind = ServerWordKind::pong;
  } else if (verb == "+OK") {
    word.kind = ServerWordKind::ok;
  } else if (verb == "INFO") {
    word.kind = ServerWordKind::info;
    word.text = rest;
  } else if (verb == "-ERR") {
    word.kind = ServerWordKind::error;
    word.text = unquoted(rest);
  } else {
    return fault("an unknown protocol operation");
  }
  return word;
}

}  // namespace rubus::io
