#include "io/shard/next_batch.h"

namespace rubus::io {

NextBatch::~NextBatch() {
  if (spare_block_ != nullptr) {
    drop_reference(spare_block_);
  }
}

void NextBatch::on_stepped() {
  inputs_.clear();
  bytes_ = 0;
  ++number_;
}

Block* NextBatch::take_block(std::size_t bytes) {
  if (bytes == read_bytes_default && spare_block_ != nullptr) {
    return std::exchange(spare_block_, nullptr);
  }
  return blocks_.take(bytes);
}

void NextBatch::return_block(Block* block) {
  if (spare_block_ == nullptr && block->capacity == read_bytes_default) {
    spare_block_ = block;
  } else {
    drop_reference(block);
  }
}

// The engine may keep the bytes for long, so they never pin a block of over eight times their size.
void NextBatch::add_received(ConnectionId connection, Block* block, std::size_t bytes) {
  if (bytes >= block->capacity / 8) {
    add(BytesReceived{connection, Slice::adopt(block, 0, bytes)});
    return;
  }
  if (bytes > 0) {
    add_copy(connection, {block->bytes(), bytes});
  }
  return_block(block);
}

void NextBatch::add_copy(ConnectionId connection, std::string_view bytes) {
  add(BytesReceived{connection, Slice::copy_of(blocks_, bytes)});
}

}  // namespace rubus::io
