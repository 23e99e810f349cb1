#include "engine/text/go_json.h"

#include "engine/base/json_reader.h"
#include "engine/base/text_number.h"
#include "engine/text/go_json_syntax.h"
#include "engine/text/go_text.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

// Reads what GoJsonSyntax found to be one value, so the reader itself never fails.
class GoDecoder {
 public:
  GoDecoder(std::string_view text, bool is_strict) : reader_(text), is_strict_(is_strict) {}

  std::string read(const GoObject& object) {
    (*this)(&object);
    return stopped_.empty() ? complaint_ : stopped_;
  }

  void operator()(bool* place) {
    if (expect(JsonKind::boolean, "bool")) {
      reader_.read_boolean(*place);
    }
  }
  void operator()(std::string* place) {
    if (expect(JsonKind::string, "string")) {
      reader_.read_string(*place);
    }
  }
  void operator()(std::int32_t* place) {
    std::int64_t value = *place;
    const auto fits = [](std::int64_t number) {
      return number == static_cast<std::int32_t>(number);
    };
    read_signed(value, "int32", fits);
    *place = static_cast<std::int32_t>(value);
  }
  void operator()(std::int64_t* place) { read_signed(*place, "int64"); }
  void operator()(GoInt whole) { read_signed(*whole.place, "int"); }
  void operator()(Duration* place) { read_signed(place->nanoseconds, "time.Duration"); }
  void operator()(std::uint64_t* place);
  void operator()(std::optional<WallTime>* place) { (*this)(GoZonedTime{place, nullptr}); }
  void operator()(GoZonedTime time);
  void operator()(std::vector<std::string>* place) { read_list(*place, "[]string"); }
  void operator()(std::vector<Duration>* place) { read_list(*place, "[]time.Duration"); }
  void operator()(GoMap* place);
  void operator()(const GoWord& word);
  void operator()(const GoObject* object);
  void operator()(const GoElements* elements);

 private:
  // False: the value is null, or of another type, which is told; then it is behind us.
  bool expect(JsonKind kind, std::string_view type);
  void complain_of_type(std::string_view value, std::string_view type);
  // The text of the next value, which is then behind us.
  std::string_view raw_value();

  template <class Fits>
  void read_signed(std::int64_t& place, std::string_view type, Fits fits);
  void read_signed(std::int64_t& place, std::string_view type) {
    read_signed(place, type, [](std::int64_t /*number*/) { return true; });
  }
  template <class Element>
  void read_list(std::vector<Element>& list, std::string_view type);

  JsonReader reader_;
  const bool is_strict_;
  std::string_view struct_;             // that we are in
  std::vector<std::string_view> path_;  // keys that lead to the value
  std::string complaint_;               // the first that did not stop us
  std::string stopped_;
};

// Of a value that is there.
std::string_view name_of(JsonKind kind) {
  return kind == JsonKind::object    ? "object"
         : kind == JsonKind::array   ? "array"
         : kind == JsonKind::string  ? "string"
         : kind == JsonKind::boolean ? "bool"
                                     : "number";
}

void GoDecoder::complain_of_type(std::string_view value, std::string_view type) {
  if (!complaint_.empty()) {
    return;
  }
  complaint_.append("json: cannot unmarshal ").append(value).append(" into Go ");
  if (path_.empty()) {
    complaint_.append("value");
  } else {
    complaint_.append("struct field ").append(struct_);
    for (const std::string_view key : path_) {
      complaint_.append(".").append(key);
    }
  }
  complaint_.append(" of type ").append(type);
}

bool GoDecoder::expect(JsonKind kind, std::string_view type) {
  const JsonKind found = reader_.peek();
  if (found == kind) {
    return true;
  }
  if (found != JsonKind::null) {
    complain_of_type(name_of(found), type);
  }
  reader_.skip_value();
  return false;
}

std::string_view GoDecoder::raw_value() {
  std::string_view raw;
  reader_.read_raw(raw);
  return raw;
}

template <class Fits>
void GoDecoder::read_signed(std::int64_t& place, std::string_view type, Fits fits) {
  if (!expect(JsonKind::number, type)) {
    return;
  }
  const std::string_view text = raw_value();
  const std::optional<std::int64_t> number = parse_signed(text);
  if (number.has_value() && fits(*number)) {
    place = *number;
  } else {
    complain_of_type("number " + std::string(text), type);
  }
}

void GoDecoder::operator()(std::uint64_t* place) {
  if (!expect(JsonKind::number, "uint64")) {
    return;
  }
  const std::string_view text = raw_value();
  const std::optional<std::uint64_t> number = parse_unsigned(text);
  if (number.has_value()) {
    *place = *number;
  } else {
    complain_of_type("number " + std::string(text), "uint64");
  }
}

void GoDecoder::operator()(GoZonedTime time) {
  time.place->reset();
  if (reader_.peek() == JsonKind::null) {
    reader_.skip_value();
  } else if (reader_.peek() != JsonKind::string) {
    stopped_ = "Time.UnmarshalJSON: input is not a JSON string";
  } else {
    std::string text;
    reader_.read_string(text);
    stopped_ = go_parse_time(text, time.place->emplace(), time.zone_minutes);
  }
}

template <class Element>
void GoDecoder::read_list(std::vector<Element>& list, std::string_view type) {
  list.clear();
  if (!expect(JsonKind::array, type)) {
    return;
  }
  reader_.begin_array();
  while (reader_.next_element()) {
    (*this)(&list.emplace_back());
  }
}

void GoDecoder::operator()(GoMap* place) {
  if (reader_.peek() == JsonKind::null) {
    place->clear();
  }
  if (!expect(JsonKind::object, "map[string]string")) {
    return;
  }
  reader_.begin_object();
  std::string key;
  while (reader_.next_member(key)) {
    (*this)(&place->emplace_back(key, std::string()).second);
  }
}

void GoDecoder::operator()(const GoWord& word) {
  const std::string_view raw = raw_value();
  const bool is_text = raw.size() >= 2 && raw.front() == '"';
  for (std::size_t index = 0; is_text && index < word.words.size(); ++index) {
    if (raw.substr(1, raw.size() - 2) == word.words[index]) {
      *word.place = static_cast<std::uint8_t>(index);
      return;
    }
  }
  if (word.complaint.empty()) {
    stopped_ = "can not unmarshal " + go_quoted(raw);
  } else {
    stopped_.append(word.complaint).append(word.complaint.ends_with(' ') ? raw : "");
  }
}

void GoDecoder::operator()(const GoObject* object) {
  if (object->is_there != nullptr) {
    *object->is_there = reader_.peek() == JsonKind::object;
  }
  if (!expect(JsonKind::object, "server." + std::string(object->type))) {
    return;
  }
  const std::string_view outer = std::exchange(struct_, object->type);
  reader_.begin_object();
  std::string key;
  while (stopped_.empty() && reader_.next_member(key)) {
    const GoField* field = nullptr;
    for (const GoField& known : object->fields) {
      if (equals_ignoring_case(key, known.key)) {
        field = &known;
        break;
      }
    }
    if (field != nullptr) {
      path_.push_back(field->key);
      std::visit(*this, field->place);
      path_.pop_back();
      continue;
    }
    if (is_strict_ && complaint_.empty()) {
      complaint_ = "json: unknown field " + go_quoted(key);
    }
    reader_.skip_value();
  }
  struct_ = outer;
}

void GoDecoder::operator()(const GoElements* elements) {
  const GoElements::Read read_one = [this](const GoObject& object) { (*this)(&object); };
  if (elements->list_type.empty() && reader_.peek() != JsonKind::null) {
    elements->add(read_one);
  } else if (expect(JsonKind::array, elements->list_type)) {
    reader_.begin_array();
    while (stopped_.empty() && reader_.next_element()) {
      elements->add(read_one);
    }
  }
}

std::string syntax_complaint(const GoJsonSyntax& syntax, bool is_strict) {
  if (syntax.has_ended()) {
    return is_strict ? "unexpected EOF" : "unexpected end of JSON input";
  }
  std::string complaint = syntax.complaint();
  if (is_strict) {
    complaint.append(" at offset ").append(number_text(syntax.at() + 1));
  }
  return complaint;
}

}  // namespace

std::string read_go_json(std::string_view json, bool is_strict, const GoObject& object) {
  GoJsonSyntax syntax(json);
  bool has_value = syntax.has_more();
  if (!has_value && !is_strict) {
    return syntax_complaint(syntax, is_strict);
  }
  while (has_value) {
    const std::size_t begin = syntax.at();
    if (!syntax.skip_value()) {
      return syntax_complaint(syntax, is_strict);
    }
    const std::size_t end = syntax.at();
    has_value = syntax.has_more();
    if (has_value && !is_strict) {
      return syntax.complaint_of_rest();
    }
    GoDecoder decoder(json.substr(begin, end - begin), is_strict);
    if (std::string complaint = decoder.read(object); !complaint.empty()) {
      return complaint;
    }
  }
  return {};
}

}  // namespace rubus
